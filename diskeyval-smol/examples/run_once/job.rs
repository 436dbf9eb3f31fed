use std::time::Duration;

use diskeyval_smol::{Error, Lock, Node, Op};

/// How long the other replicas wait after the elected one has crashed.
const TTL: Duration = Duration::from_secs(10);

/// Issues invoices while this replica is elected, until the process ends.
pub(crate) async fn run(node: &Node, on_issued: impl Fn(i64)) -> Result<(), Error> {
    let mut campaign = node.campaign("invoices", TTL);
    while let Some(elected) = campaign.next().await {
        let lock = elected?;
        while !lock.wait_lost(Duration::from_secs(1)).await {
            match issue_next(node, &lock).await {
                Ok(Some(number)) => on_issued(number),
                Ok(None) => {}
                // This drops the lock, and the longest waiter gets it.
                Err(_) => break,
            }
        }
    }
    Ok(())
}

/// Returns the number of the invoice, if this call has issued one.
async fn issue_next(node: &Node, lock: &Lock) -> Result<Option<i64>, Error> {
    let number = node.counter("last").await? + 1;
    node.sleep(Duration::from_secs(1)).await; // stands for the real work
    let (key, issuer) = (format!("invoice/{number}"), lock.token().to_string());
    let writes = [
        lock.check(), // the fence
        Op::set(key.clone(), issuer.clone()),
        Op::set("last", number.to_string()),
    ];
    let is_issued = match node.batch(writes).await {
        Ok(result) => result.applied,
        Err(Error::Unknown(_)) => {
            node.set("settled", "").await?;
            node.get(key).await? == Some(issuer.into())
        }
        Err(refused) => return Err(refused),
    };
    Ok(is_issued.then_some(number))
}

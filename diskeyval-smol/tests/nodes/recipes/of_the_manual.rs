//! A test compares these functions with the manual.

use std::time::Duration;

use diskeyval_smol::{Error, Expect, KeyRange, Node, Op};

pub(super) async fn pay(node: &Node) -> Result<u64, Box<dyn std::error::Error>> {
    let accounts = node.typed_json::<u64>();
    node.transaction(|tx| {
        let ann = accounts.get_in(tx, "ann")?.unwrap_or(0);
        let left = ann.checked_sub(50).ok_or("too little money")?;
        let bob = accounts.get_in(tx, "bob")?.unwrap_or(0);
        accounts.set_in(tx, "ann", &left)?;
        accounts.set_in(tx, "bob", &(bob + 50))?;
        Ok(left)
    })
    .await
}

pub(super) async fn book(
    node: &Node,
    payment: &str,
    cents: i64,
) -> Result<(), Box<dyn std::error::Error>> {
    loop {
        let mark = Op::set(format!("booked/{payment}"), "").only_if(Expect::Absent);
        match node.batch([mark, Op::add("balance", cents)]).await {
            // This attempt has applied, or the mark shows an earlier one.
            Ok(result) if matches!(result.failed(), None | Some((0, _))) => return Ok(()),
            Ok(_) => return Err("the balance is no counter, or would overflow".into()),
            Err(Error::Unknown(_)) => {}
            Err(refused) if refused.is_retryable() => {}
            Err(refused) => return Err(refused.into()),
        }
        node.sleep(Duration::from_millis(200)).await;
    }
}

pub(super) async fn take_seat(node: &Node, user: &str) -> Result<bool, Error> {
    node.transaction(|tx| {
        let seat = format!("seats/{user}");
        if tx.get(seat.clone())?.is_some() {
            return Ok(true); // so the call is safe to repeat
        }
        let is_free = tx.count(KeyRange::prefix("seats/"))? < 10;
        if is_free {
            tx.set(seat, "");
            tx.add("seats-sold", 1);
        }
        Ok(is_free)
    })
    .await
}

pub(super) async fn join(node: &Node, user: &str, team: &str) -> Result<(), Error> {
    let texts = node.typed_json::<String>();
    node.transaction(|tx| {
        if let Some(former) = texts.get_in(tx, format!("users/{user}"))? {
            tx.delete(format!("by-team/{former}/{user}"));
        }
        texts.set_in(tx, format!("users/{user}"), &team.to_string())?;
        texts.set_in(tx, format!("by-team/{team}/{user}"), &user.to_string())
    })
    .await
}

pub(super) async fn dissolve(node: &Node, team: &str) -> Result<usize, Error> {
    let texts = node.typed_json::<String>();
    node.transaction(|tx| {
        let members = texts.range_in(tx, KeyRange::prefix(format!("by-team/{team}/")))?;
        for (key, user) in &members {
            tx.delete(key.clone());
            tx.delete(format!("users/{user}"));
        }
        Ok(members.len())
    })
    .await
}

//! The calls for services, on real nodes. The simulated tests of `diskeyval-smol` try them under
//! faults.

use std::time::{Duration, UNIX_EPOCH};

use diskeyval_mio::{Cluster, Expiry, Op, Read};

const LONG: Duration = Duration::from_secs(600);

#[test]
fn a_service_registers_probes_and_writes_under_its_lock() -> Result<(), Box<dyn std::error::Error>>
{
    let cluster = Cluster::dev(1)?;
    let node = cluster.node(0).with_timeout(LONG);
    let (mut replicas, registering) = (node.mirror("replica/")?, node.clone());
    let registration = std::thread::spawn(move || {
        (registering.register("replica/a", "", LONG), registering.ended())
    });
    assert_eq!(replicas.changed()?.len(), 1);
    node.readiness()?;
    assert!(node.prometheus()?.contains("diskeyval_build_version"));
    assert!(node.random_id() != node.random_id() && node.time_of_day() > UNIX_EPOCH);

    let (lock, prices) = (node.lock("job", LONG)?, node.typed_json::<f64>());
    _ = node.add_expiring("price", 5, LONG)?;
    assert!(
        prices.compare_and_set("price", prices.get("price")?.as_ref(), &6.5)?.swapped(),
        "5 reads as 5.0"
    );
    node.transaction(|tx| {
        lock.check_in(tx).and_then(|()| prices.set_in_with(tx, "price", &7.0, Expiry::Keep))
    })?;
    assert!(node.view_with(Read::Linearizable)?.expires_in(b"price").is_some());
    let check = lock.check();
    lock.unlock()?;
    assert!(!node.batch([check, Op::delete("price")])?.applied);

    cluster.end();
    assert_eq!(registration.join().expect("no panic"), (Ok(()), Ok(())));
    assert!(node.readiness().is_err());
    Ok(())
}

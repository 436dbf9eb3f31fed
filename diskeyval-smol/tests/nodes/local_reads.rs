//! Reads that the task of the program answers itself.

use diskeyval_smol::{Command, Node, Read};
use smol::{LocalExecutor, block_on};

use crate::common::{AGES, members};

#[test]
fn a_task_that_polls_by_local_reads_lets_the_driver_on_its_thread_run() {
    let executor = LocalExecutor::new();
    block_on(executor.run(async {
        let (listener, config) = members(1, |config| config).remove(0);
        let (node, driver) = Node::with_driver_on(listener, config).await.expect("it starts");
        let driver = executor.spawn(driver);
        node.wait_serving(AGES).await.expect("it serves");
        assert_eq!(node.get_with("k", Read::Local).await, Ok(None));
        assert_eq!(
            node.submit_get("k", Read::Local).try_take(),
            Some(Ok(None)),
            "the driver has not run"
        );

        let _write = node.submit(Command::set("k", "v"));
        while node.get_with("k", Read::Local).await == Ok(None) {}
        node.end().await;
        driver.await;
    }));
}

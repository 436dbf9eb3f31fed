//! Requests far beyond a limit are refused before the node works on them.

use diskeyval_host::command::Operator;
use diskeyval_mio::{Cluster, Error, Member, Obstacle, Refusal};

use crate::common::PATIENCE;

#[test]
fn voters_are_counted_before_they_are_compared() {
    let cluster = Cluster::dev(1).expect("it starts");
    let node = cluster.leader(PATIENCE).expect("it leads");
    let same: Member = "n".parse().expect("a name");
    let refusal = |why| Err(Error::Refused(Refusal::NotChanged { why }));
    assert_eq!(
        node.reconfigure(vec![same.clone(); 7]),
        refusal(Obstacle::NamedTwice { node: same.node.clone() })
    );
    let too_many = node.reconfigure(vec![same; 8]);
    assert_eq!(too_many, refusal(Obstacle::TooMany { limit: 7 }));

    let line =
        (0..50_000).fold("reconfigure".to_owned(), |line, number| line + &format!(" n{number}"));
    assert_eq!(
        crate::common::answer_of(Operator::of(node), &line, true),
        too_many.expect_err("refused").to_string()
    );
}

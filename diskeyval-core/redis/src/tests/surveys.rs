//! `PUBSUB` answers for all nodes.

use alloc::collections::BTreeSet;

use bytes::Bytes;
use diskeyval_proto::internal::JournalPage;

use super::*;

/// Returns the reply of a node to a question, as its engine would get it.
fn reply_of(other: &mut LocalRedis, question: &Bytes) -> Option<Bytes> {
    let page = JournalPage { questions: vec![(7, question.clone())], ..JournalPage::default() };
    other.server.answered(other.journal.take()?, Answer::Journal(Ok(page.into())));
    let mut found = None;
    for (number, ask) in other.server.work() {
        if let Ask::ReplyToSurvey(7, reply) = &ask {
            assert!(reply.len() < 17 << 10);
            found = Some(reply.clone());
        }
        other.answer(number, ask);
    }
    found
}

/// Sends requests to the first node. Returns their replies, and the number of its questions.
fn ask_cluster(nodes: &mut [LocalRedis], lines: &[&str]) -> (String, usize) {
    let [local, others @ ..] = nodes else { panic!("no node") };
    let (asker, mut questions, mut replies) = (connect(local, 99), 0, Vec::new());
    lines.iter().for_each(|line| local.server.receive(asker, &request(line)));
    while local.server.has_work() {
        for (number, ask) in local.server.work() {
            let Ask::Survey(question) = ask else {
                local.answer(number, ask);
                continue;
            };
            questions += 1;
            let replies = others.iter_mut().filter_map(|other| reply_of(other, &question));
            local.server.answered(number, Answer::Surveyed(Ok(replies.collect())));
        }
        let unread = local.server.unread(asker).to_vec();
        if !unread.is_empty() {
            local.server.sent(asker, unread.len());
            replies.extend(unread);
        }
    }
    local.server.disconnect(asker);
    (String::from_utf8_lossy(&replies).replace("\r\n", " "), questions)
}

/// Returns nodes, each with a client that has sent one line.
fn nodes_after(lines: &[&[&str]]) -> Vec<LocalRedis> {
    let node = |lines: &&[&str]| {
        let mut local = spacious();
        ask_as(&mut local, CLIENT, lines);
        local
    };
    lines.iter().map(node).collect()
}

#[test]
fn subscribers_add_up_and_names_count_once() {
    let mut nodes = nodes_after(&[
        &["SUBSCRIBE a", "PSUBSCRIBE p*"],
        &["SUBSCRIBE a b", "PSUBSCRIBE p* q*"],
        &["SUBSCRIBE a ba"],
        &[],
    ]);
    for (line, expected) in [
        ("PUBSUB NUMSUB b a none a", "*8 $1 b :1 $1 a :3 $4 none :0 $1 a :3 "),
        ("PUBSUB NUMPAT", ":2 "),
        ("PUBSUB CHANNELS", "*3 $1 a $1 b $2 ba "),
        ("PUBSUB CHANNELS b?", "*1 $2 ba "),
        ("PUBSUB CHANNELS *a", "*2 $1 a $2 ba "),
    ] {
        assert_eq!(ask_cluster(&mut nodes, &[line]), (expected.into(), 1), "{line}");
    }
    assert_eq!(ask_cluster(&mut nodes, &["PUBLISH a 1"]), (":1 ".into(), 0));
    ask_as(&mut nodes[1], CLIENT, &["UNSUBSCRIBE", "PUNSUBSCRIBE q*"]);
    let (replies, _) = ask_cluster(&mut nodes, &["PUBSUB NUMSUB a", "PUBSUB NUMPAT"]);
    assert_eq!(replies, "*2 $1 a :2 :1 ");
}

#[test]
fn each_request_has_a_survey_of_its_own() {
    let mut nodes = nodes_after(&[&[], &["PSUBSCRIBE p*"]]);
    assert_eq!(ask_cluster(&mut nodes, &["PUBSUB NUMPAT"; 3]), (":1 :1 :1 ".into(), 3));
}

#[test]
fn blocks_and_scripts_ask_the_other_nodes_and_take_effect_once() {
    let mut nodes = nodes_after(&[&[], &["SUBSCRIBE a", "PSUBSCRIBE p*"]]);
    let block = ["MULTI", "INCR n", "PUBSUB NUMSUB a", "PUBSUB NUMPAT", "PUBSUB NUMPAT", "EXEC"];
    let (replies, questions) = ask_cluster(&mut nodes, &block);
    assert!(replies.ends_with("*4 :1 *2 $1 a :1 :1 :1 ") && questions == 2, "{replies}");
    #[cfg(feature = "scripts")]
    for (before, sum) in [("", 3), ("for i = 1, 3e6 do end", 4)] {
        let script = format!(
            "EVAL \"{before} return redis.call('incr', 'n') + redis.pcall('pubsub', 'numpat')\" 0"
        );
        assert_eq!(ask_cluster(&mut nodes, &[&script]), (format!(":{sum} "), 1));
    }
}

#[test]
#[cfg(feature = "scripts")]
fn a_script_that_names_ever_new_channels_needs_two_surveys() {
    let mut nodes = nodes_after(&[&[], &["SUBSCRIBE c7 c1500", "PSUBSCRIBE p*"]]);
    let count = "redis.call('pubsub', 'numsub', 'c' .. i)[2]";
    for (script, expected) in [
        (format!("local n = 0 for i = 1, 2000 do n = n + {count} end return n"), ":2 "),
        (format!("local i = math.random(2000, 1000000) return {count}"), ":0 "),
        (format!("local i = 7 return {count} + #redis.call('pubsub', 'channels', 'c1*')"), ":2 "),
    ] {
        let (reply, questions) = ask_cluster(&mut nodes, &[&format!("EVAL \"{script}\" 0")]);
        assert!(reply == expected && questions <= 2, "{script}: {reply}, {questions}");
    }
}

#[test]
fn many_names_travel_in_pages() {
    let names = |step: usize| -> Vec<String> {
        (0..3000).step_by(step).map(|nth| format!("channel{nth:05}")).collect()
    };
    let lines = |step| ["", "P"].map(|kind| format!("{kind}SUBSCRIBE {}", names(step).join(" ")));
    let [halves, thirds] = [2, 3].map(lines);
    let mut nodes = nodes_after(&[&[], &[&halves[0], &halves[1]], &[&thirds[0], &thirds[1]]]);

    let (channels, questions) = ask_cluster(&mut nodes, &["PUBSUB CHANNELS"]);
    let found: Vec<&str> = channels.split(' ').filter(|word| word.starts_with('c')).collect();
    let expected: BTreeSet<String> = names(2).into_iter().chain(names(3)).collect();
    assert!(found.iter().eq(&expected) && questions > 1);
    assert_eq!(ask_cluster(&mut nodes, &["PUBSUB NUMPAT"]).0, ":2000 ");

    let line = format!("PUBSUB NUMSUB {}", names(1).join(" "));
    let (counts, _) = ask_cluster(&mut nodes, &[&line]);
    let counts = counts.split(' ').filter_map(|word| word.strip_prefix(':')?.parse::<u8>().ok());
    assert!(counts.eq((0..3000).map(|nth| u8::from(nth % 2 == 0) + u8::from(nth % 3 == 0))));
}

#[test]
fn a_node_that_cannot_be_asked_fails_only_that_request() {
    let mut local = spacious();
    local.server.receive(CLIENT, b"PUBSUB NUMPAT\r\nPING\r\n");
    let [(number, Ask::Survey(_))] = local.server.work()[..] else { panic!("no survey") };
    let refusal = Refusal::NotYet { why: "n2 runs an older version".into() };
    local.server.answered(number, Answer::Surveyed(Err(refusal.into())));
    let replies = String::from_utf8_lossy(&local.read()).into_owned();
    assert!(replies.starts_with("-TRYAGAIN") && replies.ends_with("\r\n+PONG\r\n"), "{replies}");
}

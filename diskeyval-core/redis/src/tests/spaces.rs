//! Which keys a connection sees: databases and users.

use diskeyval_proto::internal::ViewExt;

use super::*;

const USERS: &str =
    "web write=app/ read=flags/ password=old password=new\nviewer read password=view";

pub(super) fn with_users() -> LocalRedis {
    let mut local = LocalRedis::default();
    expect(&mut local, &[("MSET app/a 1 flags/a 1 secret 1", "+OK")]);
    local.server.set_users(Users::parse(USERS).expect("good users"));
    expect(&mut local, &[("RESET", "+RESET"), ("GET app/a", "-NOAUTH")]);
    local
}

#[test]
fn a_user_reaches_only_its_prefixes() {
    let mut local = with_users();
    expect(
        &mut local,
        &[("AUTH web view", "-WRONGPASS"), ("AUTH old", "-WRONGPASS"), ("AUTH web old", "+OK")],
    );
    for line in [
        "GET secret",
        "MGET app/a secret",
        "SET flags/a 2",
        "MSET app/b 1 secret 2",
        "RENAME app/a secret",
        "WATCH secret",
        "HGETALL secret",
        "PUBLISH secret 1",
        "SUBSCRIBE secret",
    ] {
        expect(&mut local, &[(line, "-NOPERM")]);
    }
    expect(
        &mut local,
        &[("GET flags/a", "$1"), ("KEYS *", "*2"), ("DBSIZE", ":2"), ("FLUSHALL", "+OK")],
    );
    expect(
        &mut local,
        &[("AUTH viewer view", "+OK"), ("FLUSHDB", "-NOPERM"), ("INCR app/a", "-NOPERM")],
    );
    expect(&mut local, &[("KEYS *", "*2\r\n$7\r\nflags/a\r\n$6\r\nsecret\r\n")]);
}

#[test]
fn new_users_apply_to_open_connections() {
    let mut local = with_users();
    expect(&mut local, &[("AUTH web old", "+OK")]);
    local.server.set_users(Users::parse("web read password=new").expect("a good user"));
    expect(
        &mut local,
        &[("GET secret", "$1"), ("DEL app/a", "-NOPERM"), ("AUTH web old", "-WRONGPASS")],
    );
    local.server.set_users(Users::parse("other read password=new").expect("a good user"));
    local.work();
    assert!(local.server.has_ended(CLIENT));
}

#[test]
fn programs_see_other_databases_and_database_0_does_not() {
    let mut local = LocalRedis::default();
    expect(
        &mut local,
        &[("SELECT 1", "+OK"), ("SET k v", "+OK"), ("SELECT 0", "+OK"), ("KEYS _*", "*0")],
    );
    expect(
        &mut local,
        &[
            ("DBSIZE", ":0"),
            ("RANDOMKEY", "$-1"),
            ("DEL __redis__/db/1/k", "-ERR"),
            ("FLUSHDB", "+OK"),
        ],
    );
    assert!(local.store.view().find(b"__redis__/db/1/k").is_some());
}

#[test]
fn a_flush_deletes_the_keys_that_it_began_with() {
    let mut local = spacious();
    (0..3000).for_each(|key| _ = local.write(Op::set(format!("k{key}"), "v").into()));
    local.server.receive(CLIENT, &request("FLUSHDB"));
    local.server.work().into_iter().for_each(|(number, ask)| local.answer(number, ask));
    _ = local.write(Op::set("later", "v").into());
    assert_eq!(local.read(), b"+OK\r\n");
    assert_eq!(local.asked, 4, "a view and three batches");
    expect(&mut local, &[("KEYS *", "*1\r\n$5\r\nlater")]);
}

#[test]
fn commands_that_affect_everybody_need_the_right_to_write_everything() {
    let mut local = LocalRedis::default();
    local.server.set_users(
        Users::parse(&format!("{USERS}\nadmin write password=all")).expect("good users"),
    );
    let (web, admin) = (connect(&mut local, 8), connect(&mut local, 9));
    ask_as(&mut local, admin, &["AUTH admin all", "SET secret 1"]);
    let replies = ask_as(
        &mut local,
        web,
        &["AUTH web old", "CLIENT KILL USER admin", "CLIENT LIST", "INFO keyspace"],
    );
    assert!(
        replies.starts_with("+OK\r\n-NOPERM")
            && !replies.contains("user=admin")
            && !replies.contains("db0"),
        "{replies}"
    );
    #[cfg(feature = "scripts")]
    assert!(ask_as(&mut local, web, &["SCRIPT FLUSH"]).starts_with("-NOPERM"));
    assert_eq!(
        ask_as(&mut local, admin, &["CLIENT KILL USER web", "CLIENT KILL USER admin"]),
        ":1\r\n:0\r\n"
    );
    assert_eq!([web, admin].map(|id| local.server.has_ended(id)), [true, false]);
    assert_eq!(ask_as(&mut local, admin, &["CLIENT KILL 127.0.0.1:9"]), "+OK\r\n");
    assert!(local.server.has_ended(admin));
}

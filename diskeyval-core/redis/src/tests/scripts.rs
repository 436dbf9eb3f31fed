//! Where scripts are stricter than those of Redis.

use super::*;

fn eval(script: &str) -> Vec<u8> {
    format!("*3\r\n$4\r\nEVAL\r\n${}\r\n{script}\r\n$1\r\n0\r\n", script.len()).into()
}

#[test]
fn replies_are_those_of_redis() {
    compare_with_redis("scripts.txt");
}

#[test]
fn the_table_of_commands_is_also_called_server() {
    let mut local = spacious();
    for (script, reply) in [
        ("return server.call('incr', 'n')", ":1"),
        ("return rawequal(server, redis) and server.SERVER_VERSION_NUM > 0", ":1"),
        ("local server = 7 return server", ":7"),
        ("server.call = nil", "-ERR"),
        ("server = 7", "-ERR"),
        ("return valkey", "-ERR"),
    ] {
        let found = ask(&mut local, &eval(script));
        assert!(found.starts_with(reply), "{script}: {found}");
    }
}

/// This server has no clock, so steps and memory alone have to end each of them.
#[test]
fn a_script_that_fails_or_exceeds_a_limit_has_no_effect() {
    let mut local = spacious();
    for (script, why) in [
        ("error('no')", "ERR user_script:1: no"),
        ("redis.call('incr', 'k')", "not an integer"),
        ("while true do end", "steps"),
        ("while true do pcall(function() while true do end end) end", "steps"),
        ("xpcall(error, function() while true do end end)", "steps"),
        ("local function f() return 1 + f() end f()", "stack overflow"),
        ("local function f() ('x'):gsub('x', f) end f()", "stack overflow"),
        ("local function f() table.sort({1, 2}, f) end f()", "stack overflow"),
        ("local s = 'x' while true do s = s .. s end", "memory"),
        ("pcall(string.rep, ('x'):rep(1000), 1e6)", "memory"),
        ("(''):rep(1e9)", "steps"),
        ("('a'):rep(100):find(('a*'):rep(30) .. 'b')", "steps"),
        ("('x'):rep(1e4):gsub('.', ('y'):rep(1e5))", "memory"),
        ("table.insert({}, -1e9, 1)", "steps"),
        ("unpack({}, 0, 2 ^ 31 - 1)", "30 bits"),
        ("local t = {} t[1] = t return t", "ERR"),
        ("local t = {} t[1] = t cjson.encode(t)", "ERR"),
        ("cjson.decode(('['):rep(1e5))", "ERR"),
        ("local t = {('x'):rep(1e4)} for i = 1, 25 do t = {t, t} end return t", "takes more than"),
        (
            "local t = {('x'):rep(1e4)} for i = 1, 25 do t = {t, t} end cjson.encode(t)",
            "takes more than",
        ),
        ("for i = 1, 1024 do redis.call('set', i, 1) end", "1024 keys"),
        ("for i = 1, 1e9 do redis.pcall('setrange', i, 9e4, 1) end", "too many bytes"),
        ("redis.pcall('keys', '*')", "cannot use KEYS"),
        ("redis.set_repl(redis.REPL_NONE)", "every change is replicated"),
        ("x = 1", "readonly"),
        ("string.len = nil", "readonly"),
        ("rawset(_G, 'x', 1)", "table expected"),
        ("getmetatable('').__index = nil", "boolean"),
        ("os.exit()", "nonexistent global"),
        ("loadstring('')", "nonexistent global"),
        ("redis.call('get', '__redis__/db/1/k')", "reserved"),
    ] {
        let reply = ask(&mut local, &eval(&format!("redis.call('set', 'first', 1); {script}")));
        assert!(reply.starts_with('-') && reply.contains(why), "{script}: {reply:.200}");
        assert_eq!(ask(&mut local, &eval("return redis.call('dbsize')")), ":1\r\n", "{script}");
    }
    assert!(ask(&mut local, &eval("\x1bLuaQ")).contains("Error compiling"));
}

#[test]
fn the_edits_of_a_failed_script_are_undone_and_those_before_it_stay() {
    let failing =
        "EVAL \"redis.call('setrange', 'k', 0, 'X') redis.call('append', 'k', 'Y') error()\" 0";
    let appending = "EVAL \"redis.call('append', 'k', 'b')\" 0";
    let edits = ["SETRANGE k 0 a", appending, failing, "APPEND k c"];
    for requests in [edits.to_vec(), [&["MULTI"][..], &edits, &["EXEC"]].concat()] {
        let mut local = spacious();
        ask(&mut local, &set("k", 70_000));
        ask_as(&mut local, CLIENT, &requests);
        expect(&mut local, &[("GETRANGE k 0 1", "$2\r\nav"), ("GETRANGE k 69999 -1", "$3\r\nvbc")]);
    }
}

#[test]
fn others_are_served_while_a_long_script_runs_and_it_sees_their_changes() {
    let (mut local, other) = (LocalRedis::default(), ClientId(CLIENT.0 + 1));
    local.server.connect(other, Endpoints::default());
    local
        .server
        .receive(CLIENT, &eval("local n = redis.call('incr', 'n') for i = 1, 1e6 do end return n"));
    let (number, job) = loop {
        match local.server.work().pop().expect("it asks for something") {
            job @ (_, Ask::Run(_)) => break job,
            (number, ask) => local.answer(number, ask),
        }
    };
    local.server.receive(other, &eval("return redis.call('incr', 'n')"));
    local.work();
    assert_eq!(local.server.unread(other), b":1\r\n");
    local.answer(number, job);
    assert_eq!(local.read(), b":2\r\n");
}

#[test]
fn a_key_that_was_read_as_absent_is_checked() {
    let mut local = LocalRedis::default();
    local
        .server
        .receive(CLIENT, &eval("return redis.call('get', 'stop') or redis.call('set', 'k', 1)"));
    local.server.work().into_iter().for_each(|(number, ask)| local.answer(number, ask));
    _ = local.write(Op::set("stop", "!").into());
    assert_eq!(local.read(), b"$1\r\n!\r\n");
    expect(&mut local, &[("EXISTS k", ":0")]);
}

#[test]
fn a_script_has_the_rights_of_its_user() {
    let mut local = spaces::with_users();
    expect(&mut local, &[("AUTH web new", "+OK")]);
    for (call, reply) in [
        ("'set', 'app/a', 1", "+OK"),
        ("'get', 'secret'", "-NOPERM"),
        ("'del', 'flags/a'", "-NOPERM"),
    ] {
        assert!(
            ask(&mut local, &eval(&format!("return redis.call({call})"))).starts_with(reply),
            "{call}"
        );
    }
}

/// Each reading of this clock takes a millisecond.
#[test]
fn a_request_whose_time_is_over_has_no_effect_at_all() {
    let millis = alloc::sync::Arc::new(core::sync::atomic::AtomicU64::new(0));
    let clock = move || {
        Instant::ZERO
            + Duration::from_millis(millis.fetch_add(1, core::sync::atomic::Ordering::Relaxed))
    };
    let settings = Settings {
        max_key: 100,
        max_value: 1000,
        clock: Some(Clock(alloc::sync::Arc::new(clock))),
        ..Settings::default()
    };
    let mut local = LocalRedis::default();
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    let (id, script) = (
        connect(&mut local, 8),
        "EVAL \"for i = 1, 6e4 do end return redis.call('incr', 'to')\" 0",
    );
    assert!(
        ask_as(&mut local, id, &["MULTI", "DECR from", script, "EXEC"])
            .ends_with("*2\r\n:-1\r\n:1\r\n")
    );
    let replies =
        ask_as(&mut local, id, &["MULTI", "DECR from", script, script, "EXEC", "MGET from to"]);
    assert!(
        replies.contains("+QUEUED\r\n-TRYAGAIN") && replies.ends_with("$2\r\n-1\r\n$1\r\n1\r\n"),
        "{replies}"
    );
}

#[test]
fn a_long_script_uses_the_cursors_and_scripts_of_the_node() {
    let mut local = LocalRedis::default();
    expect(&mut local, &[("MSET a 1 b 1 c 1", "+OK")]);
    let scan = "EVAL \"for i = 1, 1e5 do end return redis.call('scan', ARGV[1], 'count', 1)\" 0";
    let mut cursor = String::from("0");
    for (command, key) in [(scan, "a"), (scan, "b"), ("SCAN", "c")] {
        let reply = ask(&mut local, &request(&format!("{command} {cursor}")));
        assert!(reply.ends_with(&format!("{key}\r\n")), "{reply}");
        cursor = reply.lines().nth(2).expect("a cursor").into();
    }
    ask_as(
        &mut local,
        CLIENT,
        &["MULTI", &format!("{scan} 0"), "SCRIPT LOAD \"return 7\"", "EXEC"],
    );
    expect(&mut local, &[("EVALSHA 59b6ab2fbe0ee4b25733de0f62e6cda4899ef8e9 0", ":7")]);
}

#[test]
fn a_revision_is_a_string_only_inside_scripts() {
    let mut local = LocalRedis::default();
    assert_eq!(ask_as(&mut local, CLIENT, &["SET k 7", "REVISION k"]), "+OK\r\n:3\r\n");
    for (script, reply) in [
        ("return redis.call('revision', 'k')", "$1\r\n3\r\n"),
        ("redis.setresp(3) return type(redis.pcall('REVISION', 'k'))", "$6\r\nstring\r\n"),
        ("return tonumber(redis.call('revision', 'k'))", ":3\r\n"),
        ("return redis.call('revision', 'none') == false", ":1\r\n"),
        ("return type(redis.call('strlen', 'k'))", "$6\r\nnumber\r\n"),
    ] {
        assert_eq!(
            ask_as(&mut local, CLIENT, &[&format!("EVAL \"{script}\" 0")]),
            reply,
            "{script}"
        );
    }
}

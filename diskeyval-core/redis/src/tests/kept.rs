//! All that a connection makes the node keep is limited or counted.

use super::*;

/// Returns a server with the default limits for keys and values, and buffers of so many bytes.
fn with_buffers(bytes: usize) -> LocalRedis {
    let mut local = LocalRedis::default();
    let settings = Settings {
        max_key: 4096,
        max_value: 1 << 20,
        buffer_bytes: Some(bytes),
        ..Settings::default()
    };
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    local.server.connect(CLIENT, Endpoints::default());
    local
}

#[test]
fn a_client_name_has_a_limit() {
    let (mut local, name) = (spacious(), "n".repeat(4096));
    let refused = "-ERR the client name has 4097 bytes, and the limit is 4096";
    for command in ["CLIENT SETNAME", "HELLO 2 SETNAME"] {
        assert!(!ask(&mut local, &request(&format!("{command} {name}"))).starts_with('-'));
        expect(
            &mut local,
            &[(&format!("{command} {name}n"), refused), ("CLIENT GETNAME", "$4096")],
        );
    }
}

#[test]
fn a_block_takes_as_many_short_commands_as_fill_a_commit() {
    let mut local = LocalRedis::new(100, 10_000);
    let fields = (0..600)
        .flat_map(|field| ["a", "b"].map(|key| request(&format!("HSET {key} f{field} 12345678"))));
    ask(&mut local, &[request("MULTI"), fields.flatten().collect()].concat());
    expect(&mut local, &[("EXEC", "*1200\r\n:1\r\n"), ("HLEN b", ":600")]);
}

#[test]
fn a_block_that_is_too_large_is_refused_with_its_limit() {
    for (mut local, limit) in [
        (spacious(), "800400 bytes (about 8 times `maxValue`)"),
        (with_buffers(500_000), "500000 bytes (`bufferBytes`)"),
    ] {
        let replies = ask(
            &mut local,
            &[request("MULTI"), set("n", 90_000).repeat(9), request("EXEC")].concat(),
        );
        assert!(replies.contains(limit) && replies.contains("-EXECABORT"), "{replies}");
        expect(&mut local, &[("EXISTS n", ":0")]);
    }
}

#[test]
fn watched_keys_count_toward_the_buffers() {
    let mut local = with_buffers(1 << 20);
    let watch = |local: &mut LocalRedis, id, len: usize| {
        let lines: Vec<String> = (0..200).map(|key| format!("WATCH {key:0len$}")).collect();
        !ask_as(local, id, &lines.iter().map(String::as_str).collect::<Vec<_>>())
            .contains("-TRYAGAIN")
    };
    let other = connect(&mut local, 8);
    assert!(watch(&mut local, CLIENT, 10_000), "keys that nobody can set are not kept");
    assert!(watch(&mut local, CLIENT, 4000) && !watch(&mut local, other, 4000));
    assert!(ask_as(&mut local, other, &["MULTI", "EXEC"]).ends_with("*-1\r\n"));
    assert!(watch(&mut local, other, 100));
    expect(&mut local, &[("UNWATCH", "+OK")]);
    assert!(watch(&mut local, other, 4000));
}

#[test]
fn a_request_reads_any_number_of_keys_unless_it_writes() {
    let mut local = spacious();
    let exists = format!("EXISTS{} k", String::from_iter((0..2000).map(|key| format!(" {key}"))));
    assert!(ask_as(&mut local, CLIENT, &["MULTI", &exists, "EXEC"]).ends_with("*1\r\n:1\r\n"));
    let replies =
        ask_as(&mut local, CLIENT, &["MULTI", &exists, "DEL k", "EXEC", &exists, "GETDEL k"]);
    assert!(
        replies.contains("-ERR a request can change 1024 keys")
            && replies.contains(":1\r\n$1000\r\n")
    );
}

#[test]
fn the_replies_of_a_block_keep_no_former_versions_of_a_value() {
    let local = spacious();
    let (view, none) = (local.store.view(), transaction::Uncommitted::default());
    let settings = Settings { max_key: 100, max_value: 2000, ..Settings::default() };
    let keys = transaction::Transaction::new(&view, &none, settings.limits());
    let mut shared = commands::Shared::new(settings, 0, 1);
    let mut call = commands::Call::new(keys, &mut shared, commands::Caller::default(), 0);
    let mut commands = commands::Block::<Vec<u8>>::default();
    ["APPEND k x", "GETRANGE k 0 0"].iter().for_each(|line| commands.push(&typed(line)));
    let reply = call.multi(&commands::Multi { commands: commands.finish(), watched: Vec::new() });
    let Ok(Reply::Array(replies)) = reply else { panic!("{reply:?}") };
    core::assert_matches!(&replies[1], Reply::Bulk(part) if part == "v" && part.is_unique());
}

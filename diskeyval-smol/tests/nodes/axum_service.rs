//! The model service runs alone, as its first lines say. Its simulated test runs here, too.

#[path = "../../examples/axum_service.rs"]
#[expect(dead_code, reason = "its `main` runs as a process")]
mod example;

#[cfg(unix)]
#[test]
fn it_runs_alone_and_ends_at_sigterm() {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::process::{Child, Command, Stdio};

    use crate::common::{AGES, until};

    struct Running(Child);
    impl Drop for Running {
        fn drop(&mut self) {
            _ = self.0.kill();
        }
    }

    let free = || TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).expect("a free port");
    let (address, this) = (free(), std::env::current_exe().expect("it runs"));
    let mut service = Command::new(this.with_file_name("../examples/axum_service"));
    service.env("DISKEYVAL_ALONE", "true").env("DISKEYVAL_PORT", free().port().to_string());
    let service = service.env("HTTP", address.to_string()).stderr(Stdio::null()).spawn();
    let mut service = Running(service.expect("`cargo test` has built the examples"));
    let ask = |request: &str, session: &str, body: &str| {
        let (mut stream, mut answer) = (TcpStream::connect(address).ok()?, String::new());
        stream.set_read_timeout(Some(AGES)).ok()?;
        let head = format!(
            "{request} HTTP/1.1\r\nhost: test\r\nconnection: close\r\ncontent-length: {}",
            body.len()
        );
        write!(stream, "{head}\r\nauthorization: Bearer {session}\r\n\r\n{body}").ok()?;
        stream.read_to_string(&mut answer).ok()?;
        Some(answer.split_once("\r\n\r\n")?.1.to_owned())
    };
    smol::block_on(until("it is ready", || ask("GET /ready", "", "").as_deref() == Some("")));
    let [ada, bob] = ["ada", "bob"].map(|user| ask("POST /login", "", user).expect("a session"));
    let answers =
        [&ada, &ada, &bob, "nobody"].map(|session| ask("POST /seats/7", session, "").expect("an answer"));
    assert_eq!(answers, ["seat 7 is yours", "seat 7 is yours", "the seat is sold", "log in first"]);
    smol::block_on(until("the sale is booked", || ask("GET /revenue", "", "").as_deref() == Some("50")));
    assert!(
        ask("GET /metrics", "", "")
            .is_some_and(|text| text.contains("diskeyval_") && !text.contains("# EOF"))
    );

    assert!(
        Command::new("sh")
            .args(["-c", &format!("kill {}", service.0.id())])
            .status()
            .expect("a shell")
            .success()
    );
    assert!(service.0.wait().expect("it ends").success());
}

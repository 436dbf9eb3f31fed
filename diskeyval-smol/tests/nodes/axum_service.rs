//! The model service runs as a process, as its first lines say. Its simulated test runs here, too.

#[path = "../../examples/axum_service.rs"]
#[expect(dead_code, reason = "its `main` runs as a process")]
mod example;

#[cfg(unix)]
mod process {
    use std::io::{Read, Write};
    use std::net::{SocketAddr, TcpStream};
    use std::process::{Command, Stdio};

    use diskeyval_processes::{Process, Signal, free_address};

    use crate::common::{AGES, until};

    struct Service {
        child: Process,
        address: SocketAddr,
        dir: tempfile::TempDir,
    }

    impl Service {
        fn start(variables: &[(&str, &str)]) -> Service {
            let (address, dir) = (free_address(), tempfile::tempdir().expect("a directory"));
            let this = std::env::current_exe().expect("it runs");
            // Cargo names no path for examples, and does not promise how deep below them a test
            // lies.
            let mut places = this.ancestors().map(|above| above.join("examples/axum_service"));
            let program =
                places.find(|place| place.exists()).expect("`cargo test` has built the examples");
            let mut service = Command::new(program);
            service.envs(variables.iter().copied()).env("HTTP", address.to_string());
            let child = Process::start(service.current_dir(&dir).stderr(Stdio::null()));
            Service { child: child.expect("it starts"), address, dir }
        }

        /// Returns the status and the body of the answer.
        fn ask(&self, request: &str, session: &str, body: &str) -> Option<(u16, String)> {
            let (mut stream, mut answer) = (TcpStream::connect(self.address).ok()?, String::new());
            stream.set_read_timeout(Some(AGES)).ok()?;
            let head = format!(
                "{request} HTTP/1.1\r\nhost: test\r\nconnection: close\r\ncontent-length: {}",
                body.len()
            );
            write!(stream, "{head}\r\nauthorization: Bearer {session}\r\n\r\n{body}").ok()?;
            stream.read_to_string(&mut answer).ok()?;
            Some((
                answer.split(' ').nth(1)?.parse().ok()?,
                answer.split_once("\r\n\r\n")?.1.to_owned(),
            ))
        }

        fn answers(&self, request: &str, body: &str) {
            smol::block_on(until(request, || {
                self.ask(request, "", "") == Some((200, body.into()))
            }));
        }

        fn ends_at_sigterm(mut self) {
            self.child.signal(Signal::TERM).expect("it runs");
            assert!(self.child.wait().expect("it ends").success());
        }
    }

    #[test]
    fn it_runs_alone_and_ends_at_sigterm() {
        let service = Service::start(&[("DISKEYVAL_ALONE", "true")]);
        let ask = |request, session: &str, body| {
            service.ask(request, session, body).expect("an answer").1
        };
        service.answers("GET /ready", "");
        let [ada, bob] = ["ada", "bob"].map(|user| ask("POST /login", "", user));
        let answers = [&ada, &ada, &bob, "nobody"].map(|session| ask("POST /seats/7", session, ""));
        assert_eq!(
            answers,
            ["seat 7 is yours", "seat 7 is yours", "the seat is sold", "log in first"]
        );
        service.answers("GET /revenue", "50");
        let metrics = ask("GET /metrics", "", "");
        assert!(metrics.contains("diskeyval_") && !metrics.contains("# EOF"));
        assert!(
            service.dir.path().join("data").is_dir(),
            "a forgotten variable must not mean memory only"
        );
        service.ends_at_sigterm();
    }

    #[test]
    fn it_is_live_but_not_ready_without_a_majority() {
        let addresses = [(); 3].map(|()| free_address().to_string());
        let service = Service::start(&[
            ("DISKEYVAL_DISCOVER", &addresses.join(",")),
            ("DISKEYVAL_LISTEN", &addresses[0]),
            ("DISKEYVAL_DATA", "data"),
            ("DISKEYVAL_SECRET", &diskeyval_host::new_secret().expect("random numbers")),
        ]);
        service.answers("GET /live", "");
        assert_eq!(service.ask("GET /ready", "", "").expect("an answer").0, 503);
        service.ends_at_sigterm();
    }
}

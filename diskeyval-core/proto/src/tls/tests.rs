//! Does handshakes in memory, between sessions with the settings of a policy.

extern crate std;

mod chains;

use alloc::vec;
use core::assert_matches;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose, SanType, date_time_ymd,
};
use rustls::{
    AlertDescription, ClientConnection, Connection, HandshakeKind, InvalidMessage, ServerConnection,
};

use super::*;
use crate::testkit::id;

type Ca = CertifiedIssuer<'static, KeyPair>;

fn authority(name: &str, constraints: BasicConstraints) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(constraints);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    params
}

/// Names the kind, since tests edit the bytes of its signatures.
fn key() -> KeyPair {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key")
}

fn ca(name: &str) -> Ca {
    let params = authority(name, BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, key()).expect("a CA")
}

/// Returns an intermediate of a CA.
fn below(above: &Ca, name: &str, constraints: BasicConstraints) -> Ca {
    CertifiedIssuer::signed_by(authority(name, constraints), key(), above).expect("a CA")
}

/// Issues a certificate for the name after `spiffe://diskeyval/`, with some changes.
fn issue_with(ca: &Ca, name: &str, change: impl FnOnce(&mut CertificateParams)) -> Tls {
    let mut params = CertificateParams::default();
    params.subject_alt_names = vec![SanType::URI(
        format!("{}{name}", crate::identity::URI_PREFIX).try_into().expect("ASCII"),
    )];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    change(&mut params);
    let key = key();
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    Tls { cert: certificate.pem(), key: key.serialize_pem(), ca: ca.pem() }
}

fn issue(ca: &Ca, name: &str) -> Tls {
    issue_with(ca, name, |_| {})
}

fn chain(pem: &str) -> Vec<CertificateDer<'static>> {
    pem::certificates(pem).expect("PEM").into_iter().map(|(_, certificate)| certificate).collect()
}

fn ends_in(year: i32) -> impl Fn(&mut CertificateParams) {
    move |params| params.not_after = date_time_ymd(year, 1, 1)
}

/// Returns the end that a policy finds for the chain of a peer.
fn end_at(policy: &Policy, peer: &Tls) -> ChainEnd {
    let chain = chain(&peer.cert);
    policy.end_of(of_certificate(&chain[0]).expect("a name"), &chain).expect("an end")
}

/// Returns a policy without the checks of its own certificate, like that of a foreign peer.
fn unchecked(tls: &Tls) -> Policy {
    Material::from_pem(tls, provider().into())
        .and_then(|material| material.policy(&Identity::Node(id("stranger"))))
        .expect("a policy")
}

#[track_caller]
fn why(tls: &Tls, own: &str, guilty: &str) -> String {
    match Policy::from_pem(tls, &id(own)) {
        Err(ConfigError::BadTls { part, why }) => {
            assert_eq!(part, guilty, "{why}");
            why
        }
        other => panic!("{other:?}"),
    }
}

struct Pair {
    client: Connection,
    server: Connection,
}

/// The result at each end.
type Verdicts = (Result<(), Error>, Result<(), Error>);

impl Pair {
    fn new(client: &Policy, server: &Policy) -> Pair {
        Pair::with(client.client_config(), server)
    }

    fn with(client: Arc<ClientConfig>, server: &Policy) -> Pair {
        let client = ClientConnection::new(client, server_name()).expect("a client");
        let server = ServerConnection::new(server.server_config()).expect("a server");
        Pair { client: client.into(), server: server.into() }
    }

    /// Transfers bytes until neither end has any.
    fn run(&mut self) -> Verdicts {
        let mut verdicts = (Ok(()), Ok(()));
        while self.client.wants_write() || self.server.wants_write() {
            pass(&mut self.client, &mut self.server, &mut verdicts.1);
            pass(&mut self.server, &mut self.client, &mut verdicts.0);
        }
        verdicts
    }
}

fn pass(from: &mut Connection, to: &mut Connection, verdict: &mut Result<(), Error>) {
    let mut wire = Vec::new();
    while from.wants_write() {
        from.write_tls(&mut wire).expect("memory");
    }
    feed(&wire, to, verdict);
}

fn feed(mut wire: &[u8], to: &mut Connection, verdict: &mut Result<(), Error>) {
    while !wire.is_empty() && verdict.is_ok() {
        to.read_tls(&mut wire).expect("memory");
        *verdict = to.process_new_packets().map(drop);
    }
}

fn handshake(client: &Policy, server: &Policy) -> Verdicts {
    Pair::new(client, server).run()
}

fn good(ca: &Ca, name: &str) -> Policy {
    Policy::from_pem(&issue(ca, name), &id(name)).expect("a policy")
}

#[track_caller]
fn refuses(verdict: Result<(), Error>, sentence: &str) {
    let text = explain(&verdict.expect_err("a refusal"));
    assert!(text.contains(sentence), "{text}");
}

#[test]
fn two_nodes_of_the_same_ca_connect() {
    let ca = ca("ca");
    let mut pair = Pair::new(&good(&ca, "1"), &good(&ca, "node_2."));
    assert_eq!(pair.run(), (Ok(()), Ok(())));
    for (end, other) in [(&pair.client, "node_2."), (&pair.server, "1")] {
        assert!(!end.is_handshaking());
        assert_eq!(peer_identity(end), Ok(Identity::Node(id(other))));
        assert_eq!(end.protocol_version(), Some(rustls::ProtocolVersion::TLSv1_3));
        assert_eq!(end.alpn_protocol(), Some(ALPN));
        assert_eq!(end.handshake_kind(), Some(HandshakeKind::Full));
    }
    let silent = Pair::new(&good(&ca, "1"), &good(&ca, "2"));
    assert!(peer_identity(&silent.client).is_err() && peer_identity(&silent.server).is_err());
}

/// Sessions are not resumed, even if the other end supports it.
#[test]
fn nothing_is_resumed() {
    let ca = ca("ca");
    let (ours, theirs) = (good(&ca, "a"), good(&ca, "b"));
    let mut willing_client = ClientConfig::clone(&theirs.client_config());
    willing_client.resumption = Resumption::in_memory_sessions(8);
    let mut willing_server = ServerConfig::clone(&theirs.server_config());
    willing_server.session_storage = rustls::server::ServerSessionMemoryCache::new(8);
    willing_server.send_tls13_tickets = 2;
    let willing = Policy {
        client: Arc::new(willing_client),
        server: Arc::new(willing_server),
        ..theirs.clone()
    };

    let second = |client: &Policy, server: &Policy| {
        assert_eq!(handshake(client, server), (Ok(()), Ok(())));
        let mut pair = Pair::new(client, server);
        assert_eq!(pair.run(), (Ok(()), Ok(())));
        pair.client.handshake_kind()
    };
    assert_eq!(second(&ours, &ours), Some(HandshakeKind::Full));
    assert_eq!(second(&ours, &willing), Some(HandshakeKind::Full));
    assert_eq!(second(&willing, &ours), Some(HandshakeKind::Full));
    // The test would notice a resumed session.
    assert_eq!(second(&willing, &willing), Some(HandshakeKind::Resumed));

    let server = ours.server_config();
    assert_eq!(
        (server.send_tls13_tickets, server.max_tls13_tickets, server.max_early_data_size),
        (0, 0, 0)
    );
    assert!(!server.session_storage.can_cache() && !server.ticketer.enabled());
    assert!(!ours.client_config().enable_early_data);
}

#[test]
fn intermediates_are_followed() {
    let root = ca("root");
    let middle = below(&root, "intermediate", BasicConstraints::Constrained(0));
    let mut tls = issue(&middle, "a");
    tls.ca = root.pem();
    assert!(why(&tls, "a", "cert").contains("signed by no CA"));
    tls.cert = format!("{}{}", tls.cert, middle.pem());
    let a = Policy::from_pem(&tls, &id("a")).expect("a policy");
    assert_eq!(handshake(&a, &good(&root, "b")), (Ok(()), Ok(())));
}

/// Any client can send intermediates, so the search for a path has to be limited.
#[test]
fn the_number_of_intermediates_is_limited() {
    let root = ca("root");
    let chain = |length: usize| {
        let mut row: Vec<Ca> = Vec::new();
        for number in 0..length {
            let above = row.last().unwrap_or(&root);
            row.push(below(
                above,
                &format!("intermediate {number}"),
                BasicConstraints::Unconstrained,
            ));
        }
        let mut tls = issue(row.last().expect("one at least"), "a");
        tls.ca = root.pem();
        tls.cert.extend(row.iter().rev().map(|ca| ca.pem()));
        tls
    };
    let b = good(&root, "b");
    let most = Policy::from_pem(&chain(MAX_INTERMEDIATES), &id("a")).expect("a policy");
    assert_eq!(handshake(&most, &b), (Ok(()), Ok(())));
    let more = chain(MAX_INTERMEDIATES + 1);
    refuses(handshake(&unchecked(&more), &b).1, "5 certificates come with it");
    refuses(handshake(&b, &unchecked(&more)).0, "no more than 4 are looked at");
    assert!(why(&more, "a", "cert").contains("send only its own"));
}

/// The client learns of the refusal only after its own handshake is complete.
#[test]
fn a_client_of_another_ca_is_refused_after_its_own_handshake() {
    let (ours, theirs) = (ca("ours"), ca("theirs"));
    let mut stranger = issue(&theirs, "a");
    stranger.ca = ours.pem();
    let mut pair = Pair::new(&unchecked(&stranger), &good(&ours, "b"));
    let mut verdicts = (Ok(()), Ok(()));
    pass(&mut pair.client, &mut pair.server, &mut verdicts.1);
    pass(&mut pair.server, &mut pair.client, &mut verdicts.0);
    assert!(!pair.client.is_handshaking(), "it believes to be connected");
    let (client, server) = pair.run();
    refuses(
        server,
        "this end refuses the certificate of the other end: it is signed by no CA in `ca`",
    );
    refuses(client, "the other end refuses our certificate, for it does not know the CA");
    assert!(pair.server.is_handshaking());
}

#[test]
fn a_server_of_another_ca_is_refused() {
    let (ours, theirs) = (ca("ours"), ca("theirs"));
    let (client, server) = handshake(&good(&ours, "a"), &good(&theirs, "b"));
    refuses(client, "it is signed by no CA in `ca`");
    refuses(server, "the other end refuses our certificate, for it does not know the CA");
}

#[test]
fn a_ca_of_the_same_name_is_another_ca() {
    let (ours, theirs) = (ca("ca"), ca("ca"));
    let (client, server) = handshake(&good(&ours, "a"), &good(&theirs, "b"));
    refuses(client, "is there a second CA of the same name?");
    refuses(server, "is there a second CA of the same name?");
}

#[test]
fn two_cas_in_the_bundle_are_both_trusted() {
    let (old, new) = (ca("old"), ca("new"));
    let with_both = |mut tls: Tls, name: &str| {
        tls.ca = format!("{}{}", old.pem(), new.pem());
        Policy::from_pem(&tls, &id(name)).expect("a policy")
    };
    let (a, b) = (with_both(issue(&old, "a"), "a"), with_both(issue(&new, "b"), "b"));
    assert_eq!(handshake(&a, &b), (Ok(()), Ok(())));
    assert_eq!(handshake(&b, &a), (Ok(()), Ok(())));
}

#[test]
fn certificates_out_of_their_time_are_refused() {
    let ca = ca("ca");
    let b = good(&ca, "b");
    let expired = issue_with(&ca, "a", |params| params.not_after = date_time_ymd(2020, 1, 1));
    let early = issue_with(&ca, "a", |params| params.not_before = date_time_ymd(2999, 1, 1));
    for (tls, sentence) in [
        (&expired, "it expired on 2020-01-01T00:00:00Z"),
        (&early, "it becomes valid only on 2999-01-01T00:00:00Z"),
    ] {
        let (client, server) = handshake(&unchecked(tls), &b);
        refuses(server, sentence);
        refuses(client, "by its clock has expired or is not valid yet");
        let (client, server) = handshake(&b, &unchecked(tls));
        refuses(client, sentence);
        refuses(server, "by its clock has expired or is not valid yet");
        assert!(why(tls, "a", "cert").contains(sentence));
    }
}

#[test]
fn a_client_without_certificate_is_refused() {
    let ca = ca("ca");
    let server = good(&ca, "b");
    let bare = ClientConfig::builder_with_provider(provider().into())
        .with_protocol_versions(&[&TLS13])
        .expect("TLS 1.3")
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AcceptNodes {
            roots: Material::from_pem(&issue(&ca, "a"), provider().into()).expect("material").roots,
            algorithms: provider().signature_verification_algorithms,
        }))
        .with_no_client_auth();
    let (client, server) = Pair::with(Arc::new(bare), &server).run();
    assert_eq!(server, Err(Error::NoCertificatesPresented));
    refuses(server, "no certificate was presented");
    refuses(client, "the other end refuses us, for we presented no certificate");
}

#[test]
fn of_the_clients_with_one_name_the_earliest_expiry_is_reported() {
    let ca = ca("ca");
    let policy = good(&ca, "n1");
    let until = |name, year| end_at(&policy, &issue_with(&ca, name, ends_in(year)));
    let shown = [
        until("client/web", 2100),
        until("client/web", 2050),
        until("client/mail", 2100),
        until("n2", 2040),
    ];
    let found = validity::client_certificates(&shown, 0);
    let found: Vec<_> = found.iter().map(|one| (one.name.as_str(), one.not_after)).collect();
    assert_eq!(found, [("mail", 4_102_444_800), ("web", 2_524_608_000)]);
}

#[test]
fn a_client_certificate_can_dial_but_not_accept() {
    let ca = ca("ca");
    let (node, client) = (good(&ca, "a"), unchecked(&issue(&ca, "client/backup")));
    let mut pair = Pair::new(&client, &node);
    assert_eq!(pair.run(), (Ok(()), Ok(())));
    let found = peer_identity(&pair.server);
    assert_eq!(found, Ok(Identity::Client("backup".into())));

    let (dialler, server) = handshake(&node, &client);
    refuses(dialler, "the certificate is that of the client \"backup\", and a node is wanted");
    refuses(server, "a client where a node is wanted");
}

/// | nobody, or several | | nothing: its handshake fails |
#[test]
fn a_certificate_without_a_valid_name_is_refused_by_both_ends() {
    let ca = ca("ca");
    let good = good(&ca, "a");
    let nobody = unchecked(&issue(&ca, "a/b"));
    let (client, server) = handshake(&nobody, &good);
    refuses(server, "names nobody");
    refuses(client, "most often it names nobody");
    let (client, server) = handshake(&good, &nobody);
    refuses(client, "names nobody");
    refuses(server, "most often it names nobody");
}

#[test]
fn extended_key_usages_are_checked() {
    let ca = ca("ca");
    let b = good(&ca, "b");
    let only = |usage| issue_with(&ca, "a", |params| params.extended_key_usages = vec![usage]);
    let (server_only, client_only) =
        (only(ExtendedKeyUsagePurpose::ServerAuth), only(ExtendedKeyUsagePurpose::ClientAuth));
    refuses(handshake(&unchecked(&server_only), &b).1, "not made for this use");
    refuses(handshake(&unchecked(&server_only), &b).0, "not made for this use");
    refuses(handshake(&b, &unchecked(&client_only)).0, "not made for this use");
    assert!(why(&server_only, "a", "cert").contains("client"));
    assert!(why(&client_only, "a", "cert").contains("server"));
    // Without any extended key usage, all are allowed.
    let none = issue_with(&ca, "a", |params| params.extended_key_usages.clear());
    let a = Policy::from_pem(&none, &id("a")).expect("a policy");
    assert_eq!(handshake(&a, &b), (Ok(()), Ok(())));
}

/// Returns a ClientHello of TLS 1.2, without supported_versions.
fn client_hello_of_tls_12() -> Vec<u8> {
    let extensions: &[&[u8]] = &[
        &[0, 10, 0, 4, 0, 2, 0, 23],      // groups: P-256
        &[0, 11, 0, 2, 1, 0],             // points: uncompressed
        &[0, 13, 0, 6, 0, 4, 4, 3, 8, 4], // signatures: ECDSA P-256, RSA-PSS
        &[0, 23, 0, 0],                   // extended master secret
    ];
    let extensions = extensions.concat();
    let suites = [0xc0, 0x2b, 0xc0, 0x2f];
    let sized =
        |bytes: &[u8]| [&u16::try_from(bytes.len()).expect("small").to_be_bytes(), bytes].concat();
    let body =
        [&[3, 3][..], &[7; 32], &[0], &sized(&suites), &[1, 0], &sized(&extensions)].concat();
    let message = [&[1, 0][..], &sized(&body)].concat();
    [&[22, 3, 1][..], &sized(&message)].concat()
}

#[test]
fn tls_1_2_is_refused() {
    let ca = ca("ca");
    let mut server: Connection =
        ServerConnection::new(good(&ca, "a").server_config()).expect("a server").into();
    let mut verdict = Ok(());
    feed(&client_hello_of_tls_12(), &mut server, &mut verdict);
    refuses(verdict, "does not speak TLS 1.3");
    let mut alert = Vec::new();
    server.write_tls(&mut alert).expect("memory");
    assert_eq!(alert.last(), Some(&u8::from(AlertDescription::ProtocolVersion)));
}

#[test]
fn plain_text_is_refused_by_both_ends() {
    let ca = ca("ca");
    let policy = good(&ca, "a");
    let mut pair = Pair::new(&policy, &policy);
    let mut verdicts = (Ok(()), Ok(()));
    feed(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n", &mut pair.server, &mut verdicts.1);
    feed(b"HTTP/1.1 400 Bad Request\r\n\r\n", &mut pair.client, &mut verdicts.0);
    refuses(verdicts.0, "is not TLS");
    refuses(verdicts.1, "is not TLS");
}

#[test]
fn another_protocol_over_tls_is_refused() {
    let ca = ca("ca");
    let node = good(&ca, "a");
    let mut other = ClientConfig::clone(&node.client_config());
    other.alpn_protocols = vec![b"http/1.1".to_vec()];
    let (client, server) = Pair::with(Arc::new(other), &node).run();
    refuses(server, "not the protocol of diskeyval");
    refuses(client, "another protocol");
}

/// TLS allows peers that name no protocol: an HTTPS server with a certificate of our CA, for
/// example.
#[test]
fn tls_without_a_protocol_name_is_refused() {
    let ca = ca("ca");
    let node = good(&ca, "a");
    let (mut client, mut server) =
        (ClientConfig::clone(&node.client_config()), ServerConfig::clone(&node.server_config()));
    client.alpn_protocols.clear();
    server.alpn_protocols.clear();
    let other = Policy {
        own: Identity::Node(id("b")),
        client: Arc::new(client),
        server: Arc::new(server),
        ..node.clone()
    };
    let mut dialled = Pair::new(&other, &node);
    assert_eq!(dialled.run(), (Ok(()), Ok(())));
    refuses(peer_identity(&dialled.server).map(drop), "not the protocol of diskeyval");
    let mut dials = Pair::new(&node, &other);
    assert_eq!(dials.run(), (Ok(()), Ok(())));
    refuses(peer_identity(&dials.client).map(drop), "not the protocol of diskeyval");
}

#[test]
fn the_own_certificate_must_name_this_node() {
    let text = why(&issue(&ca("ca"), "node-2"), "node-1", "cert");
    assert!(
        text.contains("certificate of node-2") && text.contains("this node is node-1"),
        "{text}"
    );
    assert!(why(&issue(&ca("ca"), "client/x"), "node-1", "cert").contains("the client \"x\""));
    assert!(why(&issue(&ca("ca"), "a/b"), "node-1", "cert").contains("names nobody"));
}

#[test]
fn mismatched_parts_of_the_configuration_are_reported() {
    let (ours, theirs) = (ca("ours"), ca("theirs"));
    let good = issue(&ours, "a");
    let other = issue(&theirs, "a");

    let key = Tls { key: other.key.clone(), ..good.clone() };
    assert!(why(&key, "a", "key").contains("does not belong to the certificate"));
    let ca = Tls { ca: other.ca.clone(), ..good.clone() };
    assert!(why(&ca, "a", "cert").contains("signed by no CA in `ca`"));
    // A leaf certificate is not a CA, not even its own.
    let leaf = Tls { ca: good.cert.clone(), ..good.clone() };
    why(&leaf, "a", "cert");
}

/// Returns the same with another text for one part.
fn with_part(tls: &Tls, part: &str, text: &str) -> Tls {
    let mut tls = tls.clone();
    *match part {
        "cert" => &mut tls.cert,
        "key" => &mut tls.key,
        _ => &mut tls.ca,
    } = text.into();
    tls
}

#[test]
fn text_without_pem_is_described() {
    let good = issue(&ca("ca"), "a");
    let with = |part: &str, text: &str| why(&with_part(&good, part, text), "a", part);
    for part in ["cert", "key", "ca"] {
        assert!(with(part, " \n").contains("it is empty"));
        assert!(with(part, "/etc/diskeyval/file.pem").contains("not the name of a file"));
        assert!(
            with(part, "-----BEGIN X-----").contains("line 1"),
            "{}",
            with(part, "-----BEGIN X-----")
        );
    }
    assert!(with("cert", &good.key).contains("it holds PRIVATE KEY, and CERTIFICATE is wanted"));
    assert!(with("key", &good.cert).contains("it holds CERTIFICATE, and PRIVATE KEY is wanted"));
    let encrypted =
        "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n";
    assert!(with("key", encrypted).contains("openssl pkey"));
    assert!(with("cert", &good.cert.replace("\nMII", "\n!!!")).contains("line 2"));
    // The PEM text contains something else.
    let junk = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    with("cert", junk);
    with("ca", junk);
    with("key", "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n");
}

/// An error about the key must not quote it.
#[test]
fn the_key_is_never_shown() {
    let good = issue(&ca("ca"), "a");
    let secret = good.key.lines().nth(1).expect("base64");
    let numbers = format!("{:?}", secret.as_bytes());
    let spoilt = |text: &str| {
        let damages = ["\n-----END", "-----BEGIN", "Y-----", "\n", "KEY"]
            .map(|damage| text.replacen(damage, "~", 1));
        damages.into_iter().chain([
            text.replace('\n', "\\n"),
            text.replace('\n', ": "),
            text.replace("---", "-"),
        ])
    };
    for text in spoilt(&good.key).chain(spoilt(&format!("{}{}", good.key, good.cert))) {
        for part in ["cert", "key", "ca"] {
            let Err(error) = Policy::from_pem(&with_part(&good, part, &text), &id("a")) else {
                continue;
            };
            for shown in [format!("{error}"), format!("{error:?}")] {
                assert!(
                    !shown.contains(&secret[..24]) && !shown.contains(&numbers[1..60]),
                    "{shown}"
                );
            }
        }
    }
    assert_eq!(format!("{:?}", Policy::from_pem(&good, &id("a"))), "Ok(Policy { own: a, .. })");
}

#[test]
fn an_invalid_own_certificate_is_refused_with_the_reason() {
    let root = ca("root");
    let middle = below(&root, "issuing", BasicConstraints::Constrained(0));
    let tls = Tls { ca: root.pem(), ..issue(&middle, "a") };
    let reversed = Tls { cert: format!("{}{}", middle.pem(), tls.cert), ..tls.clone() };
    let said = why(&reversed, "a", "cert");
    assert!(said.contains("wrong order") && said.contains("number 2"), "{said}");
    let said = why(&tls, "a", "cert");
    assert!(said.contains("CN=issuing is an intermediate"), "{said}");

    // The certificate of the CA, with another key and with the CA's own.
    let of_ca = Tls { cert: root.pem(), ..tls.clone() };
    assert!(why(&of_ca, "a", "cert").contains("it is that of a CA"));
    let all_of_ca = Tls { key: root.key().serialize_pem(), ..of_ca };
    assert!(why(&all_of_ca, "a", "cert").contains("it is that of a CA"));

    // The value 2 means version 3. It is in the first field.
    let der = chain(&tls.cert).remove(0).to_vec();
    let version = der.windows(5).position(|part| part == [0xa0, 3, 2, 1, 2]).expect("version 3");
    let mut old = der;
    old[version + 4] = 0;
    let Err(Error::InvalidCertificate(error)) =
        ParsedCertificate::try_from(&CertificateDer::from(old))
    else {
        panic!("it is refused");
    };
    let why = super::explain::certificate(&error);
    assert!(why.contains("X.509 version 3") && why.contains("-extfile"), "{why}");
}

#[test]
fn every_tls_error_is_explained_with_advice() {
    let errors = [
        Error::InvalidCertificate(CertificateError::UnknownIssuer),
        Error::InvalidCertificate(CertificateError::Expired),
        Error::InvalidCertificate(CertificateError::NotValidYet),
        Error::InvalidCertificate(CertificateError::Revoked),
        Error::InvalidCertificate(CertificateError::BadEncoding),
        Error::InvalidCertificate(CertificateError::UnhandledCriticalExtension),
        Error::AlertReceived(AlertDescription::UnknownCA),
        Error::AlertReceived(AlertDescription::BadCertificate),
        Error::AlertReceived(AlertDescription::CertificateExpired),
        Error::AlertReceived(AlertDescription::CertificateRequired),
        Error::AlertReceived(AlertDescription::HandshakeFailure),
        Error::AlertReceived(AlertDescription::ProtocolVersion),
        Error::AlertReceived(AlertDescription::InternalError),
        Error::InvalidMessage(InvalidMessage::InvalidContentType),
        Error::InvalidMessage(InvalidMessage::CertificatePayloadTooLarge),
        Error::InvalidMessage(InvalidMessage::HandshakePayloadTooLarge),
        Error::PeerIncompatible(PeerIncompatible::NoCipherSuitesInCommon),
    ];
    for error in errors {
        let text = explain(&error);
        assert!(text.contains(": ") || text.contains("; "), "{text}");
        assert!(text.contains("other end"), "{text}");
    }
}

#[test]
fn open_connections_are_checked_against_new_cas() {
    let (ours, other) = (ca("ours"), ca("other"));
    let policy = good(&ours, "n1");
    let check = |tls: &Tls, dialled| {
        let shown = chain(&tls.cert);
        policy.check_peer(Some(&shown), dialled)
    };
    for dialled in [false, true] {
        assert_eq!(check(&issue(&ours, "n2"), dialled), Ok(()));
        let stranger = check(&issue(&other, "n2"), dialled);
        assert_matches!(stranger, Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)));
        let expired =
            issue_with(&ours, "n2", |params| params.not_after = date_time_ymd(2020, 1, 1));
        let expired = check(&expired, dialled);
        assert_matches!(
            expired,
            Err(Error::InvalidCertificate(CertificateError::ExpiredContext { .. }))
        );
        assert_eq!(policy.check_peer(None, dialled), Err(Error::NoCertificatesPresented));
    }
    let client = issue(&ours, "client/ops");
    assert_eq!(check(&client, false), Ok(()));
    assert!(check(&client, true).is_err(), "a client is not dialled");
}

#[test]
fn a_policy_reports_when_its_certificates_expire() {
    let ca = ca("ours");
    let tls = issue_with(&ca, "n1", |params| params.not_after = date_time_ymd(2090, 1, 1));
    let policy = Policy::from_pem(&tls, &id("n1")).expect("it is good");
    let end = 3_786_912_000;
    // If a peer shows two certificates, the later one counts. Clients are not listed.
    let until = |name, year| end_at(&policy, &issue_with(&ca, name, ends_in(year)));
    let told = policy.status_at(
        end - 86_400,
        &[until("n2", 2090), until("n2", 2080), until("client/web", 2080)],
    );
    assert_eq!(told.peers.len(), 1);
    assert_eq!((&told.own.name[..], told.own.not_after, told.own.days_left), ("n1", end, 1));
    assert_eq!(told.ca.len(), 1);
    assert_eq!(told.ca[0].name, "CN=ours");
    assert_eq!((&told.peers[0].name[..], told.peers[0].days_left), ("n2", 1));
}

#[test]
fn a_peer_that_also_offers_p_384_gets_a_quicker_key_exchange() {
    #[cfg(feature = "aws-lc-rs")]
    use rustls::crypto::aws_lc_rs::kx_group;
    #[cfg(not(feature = "aws-lc-rs"))]
    use rustls::crypto::ring::kx_group;

    let ca = ca("ca");
    let ours = good(&ca, "b");
    for quick in [kx_group::X25519, kx_group::SECP256R1] {
        let wide = CryptoProvider { kx_groups: vec![kx_group::SECP384R1, quick], ..provider() };
        let theirs = Policy::from_pem_with_provider(&issue(&ca, "a"), &id("a"), wide.into())
            .expect("a policy");
        for mut pair in [Pair::new(&theirs, &ours), Pair::new(&ours, &theirs)] {
            assert_eq!(pair.run(), (Ok(()), Ok(())));
            let group = pair.server.negotiated_key_exchange_group().expect("a group");
            assert_eq!(group.name(), quick.name());
        }
    }
}

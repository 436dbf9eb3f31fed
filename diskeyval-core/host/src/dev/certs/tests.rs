//! Checks certificates and files as other programs read them.

use std::assert_matches;
use std::fs;

use diskeyval_proto::identity::of_certificate;
use diskeyval_proto::testkit::id;
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{ConfigError, Tls};
use rustls::pki_types::pem::PemObject;
use tempfile::{TempDir, tempdir};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, ExtendedKeyUsage, SubjectAltName};

use super::*;

fn read(dir: &TempDir, name: &str) -> String {
    fs::read_to_string(dir.path().join(name)).expect(name)
}

fn parsed(pem: &str) -> Certificate {
    let der = CertificateDer::from_pem_slice(pem.as_bytes()).expect("PEM");
    Certificate::from_der(&der).expect("DER")
}

fn named(pem: &str) -> Identity {
    of_certificate(&CertificateDer::from_pem_slice(pem.as_bytes()).expect("PEM")).expect("a name")
}

fn policy(ca: &Authority, issued: &Issued, name: &str) -> Result<Policy, ConfigError> {
    let tls = Tls {
        cert: issued.cert_pem.clone(),
        key: issued.key_pem.clone(),
        ca: ca.cert_pem().to_owned(),
    };
    Policy::from_pem(&tls, &id(name))
}

fn extended_usages(pem: &str) -> Vec<String> {
    let found =
        parsed(pem).tbs_certificate().get_extension::<ExtendedKeyUsage>().expect("readable");
    found.expect("present").1.0.iter().map(ToString::to_string).collect()
}

const SERVER_AUTH: &str = "1.3.6.1.5.5.7.3.1";
const CLIENT_AUTH: &str = "1.3.6.1.5.5.7.3.2";

#[test]
fn issued_certificates_are_accepted_by_the_tls_policy() {
    let ca = Authority::new("test").expect("a CA");
    for name in ["node-1", "1", "Node_1.", "10.0.0.1", &"x".repeat(63)] {
        let issued = ca.issue_node(&id(name)).expect("a certificate");
        assert_eq!(named(&issued.cert_pem), Identity::Node(id(name)));
        policy(&ca, &issued, name).expect("a policy");
        assert_eq!(extended_usages(&issued.cert_pem), [SERVER_AUTH, CLIENT_AUTH]);
    }
}

#[test]
fn a_valid_dns_name_is_included_in_the_certificate() {
    let ca = Authority::new("test").expect("a CA");
    let dns_names = |name: &str| {
        let issued = ca.issue_node(&id(name)).expect("a certificate");
        let names = parsed(&issued.cert_pem).tbs_certificate().get_extension::<SubjectAltName>();
        let names = names.expect("readable").expect("present").1.0;
        names.iter().filter(|name| matches!(name, GeneralName::DnsName(_))).count()
    };
    assert_eq!(dns_names("node-1"), 1);
    assert_eq!(dns_names("a.example.org"), 1);
    for none in ["1", "10.0.0.1", "node-1.", "a..b", "-a"] {
        assert_eq!(dns_names(none), 0, "{none}");
    }
}

#[test]
fn a_client_certificate_names_no_node() {
    let ca = Authority::new("test").expect("a CA");
    let issued = ca.issue_client("backup").expect("a certificate");
    assert_eq!(named(&issued.cert_pem), Identity::client("backup").expect("a name"));
    assert_eq!(extended_usages(&issued.cert_pem), [CLIENT_AUTH]);
    assert!(policy(&ca, &issued, "backup").is_err());
    for bad in ["", "a/b", "a b", &"x".repeat(64)] {
        assert_matches!(ca.issue_client(bad), Err(CertsError::BadName { .. }), "{bad:?}");
    }
}

#[test]
fn certificates_have_the_documented_validity() {
    let ca = Authority::new("test").expect("a CA");
    let now = now().expect("a clock");
    let span = |pem: &str| {
        let validity = *parsed(pem).tbs_certificate().validity();
        (validity.not_before.to_unix_duration(), validity.not_after.to_unix_duration())
    };
    let near = |a: Duration, b: Duration| a.abs_diff(b) < Duration::from_secs(60);
    let (from, to) = span(ca.cert_pem());
    assert!(near(from + DAY, now) && near(to, now + 3650 * DAY), "{from:?} {to:?}");
    let (from, to) = span(&ca.issue_node(&id("a")).expect("a certificate").cert_pem);
    assert!(near(from + DAY, now) && near(to, now + 730 * DAY), "{from:?} {to:?}");
}

/// OpenSSL creates no certificates with longer names.
#[test]
fn the_subject_of_a_ca_with_a_long_name_has_64_characters() {
    let ca = Authority::new(&"é".repeat(MAX_CA_NAME)).expect("a CA");
    let subject = parsed(ca.cert_pem()).tbs_certificate().subject().to_string();
    assert_eq!(subject.chars().count(), "CN=".len() + MAX_CA_NAME, "{subject}");
    assert_matches!(Authority::new(&"é".repeat(MAX_CA_NAME + 1)), Err(CertsError::BadName { .. }));
}

#[test]
fn a_ca_is_loaded_from_its_files() {
    let ca = Authority::new("test").expect("a CA");
    let again = Authority::from_pem(ca.cert_pem(), &ca.key_pem()).expect("the CA");
    let old = ca.issue_node(&id("a")).expect("a certificate");
    let new = again.issue_node(&id("a")).expect("a certificate");
    for (authority, issued) in [(&ca, &old), (&ca, &new), (&again, &old), (&again, &new)] {
        policy(authority, issued, "a").expect("a policy");
    }
    // OpenSSL uses this extension to find the issuer.
    let tbs = parsed(ca.cert_pem());
    let own = tbs.tbs_certificate().get_extension::<SubjectKeyIdentifier>().expect("readable");
    let leaf = parsed(&new.cert_pem);
    let wanted =
        leaf.tbs_certificate().get_extension::<AuthorityKeyIdentifier>().expect("readable");
    assert_eq!(wanted.and_then(|(_, id)| id.key_identifier), own.map(|(_, id)| id.0));
}

/// Other programs create CAs whose subject has several parts with several string types, and no key
/// identifier.
#[test]
fn a_ca_of_another_program_is_used() {
    let make = |parts: &[(DnType, DnValue)], life: i32, is_ca: IsCa| {
        let key = new_key().expect("a key");
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        for (kind, value) in parts {
            params.distinguished_name.push(kind.clone(), value.clone());
        }
        params.is_ca = is_ca;
        params.not_after = date_time_ymd(life, 1, 1);
        (params.self_signed(&key).expect("a CA").pem(), key.serialize_pem())
    };
    let any_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let printable = |text: &str| DnValue::PrintableString(text.try_into().expect("printable"));
    let parts = [
        (DnType::CountryName, printable("DE")),
        (DnType::OrganizationName, "B\u{fc}ro".into()),
        (
            DnType::from_oid(&[1, 2, 840, 113_549, 1, 9, 1]),
            DnValue::Ia5String("a@b".try_into().expect("ASCII")),
        ),
        (DnType::CommonName, printable("Root CA")),
    ];
    let (cert, key) = make(&parts, 2999, any_ca);
    let ca = Authority::from_pem(&cert, &key).expect("the CA");
    policy(&ca, &ca.issue_node(&id("a")).expect("a certificate"), "a").expect("a policy");

    let teletex = DnValue::TeletexString("CA".try_into().expect("teletex"));
    let (odd_cert, odd_key) = make(&[(DnType::CommonName, teletex)], 2999, any_ca);
    let (old_cert, old_key) = make(&parts, 2020, any_ca);
    let (leaf_cert, leaf_key) = make(&parts, 2999, IsCa::ExplicitNoCa);
    for (cert, key, guilty, said) in [
        (&odd_cert, &odd_key, "cert", "cannot be repeated"),
        (&old_cert, &old_key, "cert", "has expired"),
        (&leaf_cert, &leaf_key, "cert", "not that of a CA"),
        (&cert, &old_key, "key", "does not belong"),
        (&key, &cert, "cert", "CERTIFICATE is wanted"),
        (&cert, &cert, "key", "PRIVATE KEY is wanted"),
    ] {
        match Authority::from_pem(cert, key) {
            Err(CertsError::BadAuthority { part, why }) => {
                assert!(part == guilty && why.contains(said), "{part}: {why}");
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn certificates_expire_with_their_ca_at_the_latest() {
    let key = new_key().expect("a key");
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let now = now().expect("a clock");
    set_validity(&mut params, now, now + 7 * DAY);
    let cert = params.self_signed(&key).expect("a CA").pem();
    let ca = Authority::from_pem(&cert, &key.serialize_pem()).expect("the CA");
    let issued = ca.issue_node(&id("a")).expect("a certificate");
    let end = |pem: &str| parsed(pem).tbs_certificate().validity().not_after.to_unix_duration();
    assert_eq!(end(&issued.cert_pem), end(&cert));
}

#[test]
fn files_are_written_and_a_cluster_can_grow() {
    let dir = tempdir().expect("a directory");
    let first = write_new(&dir.path().join("deep"), &[id("a"), id("b")], &["ops".to_owned()])
        .expect("files");
    assert!(first.new_ca);
    let names: Vec<_> =
        first.issued.iter().map(|files| files.cert.file_name().expect("a name")).collect();
    assert_eq!(names, ["a.pem", "b.pem", "client-ops.pem"]);
    let ca = read(&dir, "deep/ca.pem");

    let second = write_new(&dir.path().join("deep"), &[id("c")], &[]).expect("files");
    assert!(!second.new_ca && read(&dir, "deep/ca.pem") == ca);
    for name in ["a", "b", "c"] {
        let text = |end: &str| read(&dir, &format!("deep/{name}{end}"));
        let tls = Tls { cert: text(".pem"), key: text("-key.pem"), ca: ca.clone() };
        Policy::from_pem(&tls, &id(name)).expect("a policy");
    }
}

#[cfg(unix)]
#[test]
fn only_the_owner_can_read_a_key() {
    use std::os::unix::fs::PermissionsExt;

    let dir = tempdir().expect("a directory");
    write_new(dir.path(), &[id("a")], &["ops".to_owned()]).expect("files");
    for name in ["ca-key.pem", "a-key.pem", "client-ops-key.pem"] {
        let mode = fs::metadata(dir.path().join(name)).expect(name).permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{name}");
    }
}

/// Checks both the certificate and the key.
#[test]
fn existing_files_are_not_overwritten_and_no_partial_set_is_written() {
    for existing in ["b.pem", "b-key.pem"] {
        let dir = tempdir().expect("a directory");
        fs::write(dir.path().join(existing), "mine").expect("a file");
        let error = write_new(dir.path(), &[id("a"), id("b")], &[]).expect_err("it is there");
        assert_matches!(&error, CertsError::Exists { path } if path.ends_with(existing), "{error}");
        assert!(error.to_string().contains("move it away"));
        assert_eq!(read(&dir, existing), "mine");
        assert_eq!(fs::read_dir(&dir).expect("a directory").count(), 1);
    }
}

#[test]
fn half_a_ca_is_an_error() {
    for kept in ["ca.pem", "ca-key.pem"] {
        let dir = tempdir().expect("a directory");
        write_new(dir.path(), &[], &[]).expect("a CA");
        let gone = if kept == "ca.pem" { "ca-key.pem" } else { "ca.pem" };
        fs::remove_file(dir.path().join(gone)).expect("a file");
        let error = write_new(dir.path(), &[id("a")], &[]).expect_err("half a CA");
        assert_matches!(
            &error,
            CertsError::HalfAuthority { missing, .. } if missing.ends_with(gone)
        );
        assert_eq!(fs::read_dir(&dir).expect("a directory").count(), 1);
    }
}

#[test]
fn names_that_lead_to_the_same_file_are_refused() {
    let dir = tempdir().expect("a directory");
    let collides = |nodes: &[&str], clients: &[&str]| {
        let nodes: Vec<_> = nodes.iter().map(|name| id(name)).collect();
        let clients: Vec<_> = clients.iter().map(ToString::to_string).collect();
        matches!(write_new(dir.path(), &nodes, &clients), Err(CertsError::Collision { .. }))
    };
    assert!(collides(&["ca"], &[]));
    assert!(collides(&["ca-key"], &[]));
    assert!(collides(&["a", "a"], &[]));
    assert!(collides(&["a", "a-key"], &[]));
    assert!(collides(&["client-a"], &["a"]));
    assert_eq!(fs::read_dir(&dir).expect("a directory").count(), 0);
    assert!(!collides(&["a"], &["a"]));
}

#[test]
fn keys_are_not_shown() {
    let ca = Authority::new("test").expect("a CA");
    let issued = ca.issue_node(&id("a")).expect("a certificate");
    for shown in [format!("{ca:?}"), format!("{issued:?}")] {
        assert!(!shown.contains("PRIVATE"), "{shown}");
    }
    for bad in ["", " ", &"x".repeat(65)] {
        assert_matches!(Authority::new(bad), Err(CertsError::BadName { .. }), "{bad:?}");
    }
}

#[test]
fn host_names_are_verified_by_clients_and_do_not_change_the_identity() {
    use rustls::client::verify_server_name;
    use rustls::pki_types::ServerName;
    use rustls::server::ParsedCertificate;

    let (ca, id) = (Authority::new("test").expect("a CA"), NodeId::new("n1").expect("an id"));
    let hosts = ["n2", "*.example.com", "10.0.0.4", "[::1]"].map(String::from);
    let issued = ca.issue_node_for_hosts(&id, &hosts).expect("a certificate");
    let (_, der) = pem::certificates(&issued.cert_pem).expect("PEM").remove(0);
    assert_eq!(named(&issued.cert_pem), Identity::Node(id.clone()));
    let parsed = ParsedCertificate::try_from(&der).expect("a certificate");
    let is_for =
        |host| verify_server_name(&parsed, &ServerName::try_from(host).expect("a host")).is_ok();
    assert!(
        ["n1", "a.example.com", "10.0.0.4", "::1"].into_iter().all(is_for) && !is_for("10.0.0.5")
    );
    for host in ["", "a b", "example.com:6379"] {
        assert_matches!(
            ca.issue_node_for_hosts(&id, &[host.into()]),
            Err(CertsError::BadHost { .. }),
            "{host}"
        );
    }
}

//! Which certificate of a chain decides its end, and which one a refusal blames.

use rcgen::{CustomExtension, GeneralSubtree, NameConstraints};

use super::*;
use crate::tls::port::{check_client_cas, check_port};
use crate::types::CertificateStatus;

fn start_of(year: i32) -> u64 {
    date_time_ymd(year, 1, 1).unix_timestamp().try_into().expect("after 1970")
}

/// Returns a CA with this key: an intermediate of `above`, or else a root.
fn certified(
    name: &str,
    key: &KeyPair,
    above: Option<&Ca>,
    change: impl FnOnce(&mut CertificateParams),
) -> Ca {
    let mut params = authority(name, BasicConstraints::Unconstrained);
    change(&mut params);
    let key = KeyPair::from_pem(&key.serialize_pem()).expect("a key");
    match above {
        Some(above) => CertifiedIssuer::signed_by(params, key, above).expect("a CA"),
        None => CertifiedIssuer::self_signed(params, key).expect("a CA"),
    }
}

fn joined(certificates: &[&Ca]) -> String {
    certificates.iter().map(|one| one.pem()).collect()
}

/// Issues a certificate that ends in 2200, and puts others after it.
fn file(issuer: &Ca, name: &str, after: &[&Ca], trusted: &[&Ca]) -> Tls {
    let tls = issue_with(issuer, name, ends_in(2200));
    Tls { cert: format!("{}{}", tls.cert, joined(after)), ca: joined(trusted), key: tls.key }
}

fn port(node: &Policy, tls: &Tls, year: i32) -> Result<Vec<CertificateStatus>, String> {
    let key = pem::private_key(&tls.key).expect("a key");
    let checked = check_port(node, chain(&tls.cert), key, UnixTime::now().as_secs());
    checked.map(|(_, dates)| dates.status(start_of(year))).map_err(|(_, why)| why)
}

#[test]
fn a_chain_ends_with_its_earliest_needed_member_in_any_order() {
    let (root, foreign, same, top) = (ca("root"), ca("foreign"), key(), key());
    let issuing = |year| certified("issuing", &same, Some(&root), ends_in(year));
    let (expired, short, renewed, long) =
        (issuing(2020), issuing(2100), issuing(2150), issuing(2300));
    let namesake = certified("issuing", &key(), Some(&root), ends_in(2300));
    let crossed = certified("issuing", &same, Some(&foreign), ends_in(2300));
    let spare = certified("spare", &key(), Some(&root), ends_in(2090));
    let upper = certified("upper", &top, Some(&root), ends_in(2110));
    let lower = certified("issuing", &same, Some(&upper), ends_in(2300));
    let old_root = certified("root", root.key(), Some(&foreign), ends_in(2020));
    let (node, stranger) = (good(&root, "n2"), good(&ca("other"), "n2"));
    let cases: [(&[&Ca], i32, Option<&str>); 12] = [
        (&[&long], 2200, None),
        (&[&short], 2100, Some("CN=issuing")),
        (&[&short, &short], 2100, Some("CN=issuing")),
        (&[&short, &renewed], 2150, Some("CN=issuing")),
        (&[&expired, &short, &long], 2200, None),
        (&[&spare, &long], 2200, None),
        (&[&namesake, &short], 2100, Some("CN=issuing")),
        (&[&lower, &upper], 2110, Some("CN=upper")),
        (&[&lower, &upper, &short], 2110, Some("CN=upper")),
        (&[&long, &root], 2200, None),
        // What these two need depends on the CA.
        (&[&crossed, &short], 2100, Some("CN=issuing")),
        (&[&long, &old_root], 2200, None),
    ];
    for (number, (after, year, intermediate)) in cases.into_iter().enumerate() {
        for after in [after.to_vec(), after.iter().rev().copied().collect()] {
            let (own, client) =
                (file(&long, "n1", &after, &[&root]), file(&long, "client/web", &after, &[&root]));
            let shown = [end_at(&node, &own), end_at(&node, &client)];
            let mut all = vec![Policy::from_pem(&own, &id("n1")).expect("a policy").status([]).own];
            all.extend(node.status(&shown).peers);
            all.extend(validity::client_certificates(&shown, 0));
            all.extend(port(&node, &own, 2000).expect("it is valid"));
            all.extend(
                port(if number < 10 { &stranger } else { &node }, &own, 2000).expect("it is valid"),
            );
            let ends =
                Vec::from_iter(all.iter().map(|one| (one.not_after, one.intermediate.as_deref())));
            assert_eq!(ends, [(start_of(year), intermediate); 5], "case {number}");
        }
    }
}

#[test]
fn an_expired_ca_is_listed_only_while_it_is_needed() {
    let root = |name, key: &KeyPair, year| certified(name, key, None, ends_in(year));
    let (old, new) = (root("old", &key(), 2100), root("new", &key(), 2300));
    let renewed = root("old", old.key(), 2250);
    let listed = |issuer, trusted: &[&Ca], year| {
        let policy =
            Policy::from_pem(&file(issuer, "n1", &[], trusted), &id("n1")).expect("a policy");
        Vec::from_iter(policy.status_at(start_of(year), []).ca.iter().map(|ca| ca.not_after))
    };
    assert_eq!(listed(&old, &[&old, &new], 2101), [2100, 2300].map(start_of));
    assert_eq!(
        listed(&new, &[&old, &new], 2099),
        [2100, 2300].map(start_of),
        "a client may need it"
    );
    assert_eq!(listed(&new, &[&old, &new], 2101), [2300].map(start_of));
    assert_eq!(listed(&old, &[&old, &renewed], 2099), [2250].map(start_of));

    let for_clients = |trusted: &[&Ca]| {
        let dates =
            check_client_cas(&chain(&joined(trusted)), start_of(2099)).expect("they are valid");
        Vec::from_iter(dates.status(start_of(2101)).iter().map(|ca| ca.not_after))
    };
    assert_eq!(
        (for_clients(&[&old]), for_clients(&[&old, &new])),
        (vec![start_of(2100)], vec![start_of(2300)])
    );
    assert!(
        check_client_cas(&chain(&old.pem()), start_of(2101))
            .is_err_and(|why| why.contains("CN=old has expired"))
    );

    let of_port =
        port(&good(&new, "n1"), &file(&old, "port", &[&old], &[]), 2101).expect("it is valid");
    assert_eq!(Vec::from_iter(of_port.iter().map(|one| one.not_after)), [2200, 2100].map(start_of));
}

#[test]
fn a_refusal_names_the_intermediate_that_is_at_fault() {
    type Change = fn(&mut CertificateParams);
    let (root, same) = (ca("root"), key());
    let faults: [(Change, &str); 3] = [
        (|params| params.not_after = date_time_ymd(2020, 1, 1), "it expired on 2020"),
        (|params| params.not_before = date_time_ymd(2999, 1, 1), "it becomes valid only on 2999"),
        (
            |params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth],
            "it is not made for",
        ),
    ];
    for (fault, said) in faults {
        let bad = certified("bad", &key(), Some(&root), fault);
        let lower = certified("lower", &same, Some(&bad), |_| {});
        for tls in
            [file(&bad, "a", &[&bad], &[&root]), file(&lower, "a", &[&bad, &lower], &[&root])]
        {
            let why = why(&tls, "a", "cert");
            assert!(
                why.starts_with(&format!(
                    "its intermediate certificate CN=bad is at fault: {said}"
                )),
                "{why}"
            );
            refuses(handshake(&unchecked(&tls), &good(&root, "b")).1, "or an intermediate");
        }
        let sound = certified("sound", &same, Some(&root), |_| {});
        let mut tls = Tls { ca: root.pem(), ..issue_with(&sound, "a", fault) };
        tls.cert += &joined(&[&bad, &sound]);
        assert!(why(&tls, "a", "cert").starts_with(said));
    }
    // The former intermediate is not why another CA refuses the chain.
    let [expired, valid] =
        [2020, 2300].map(|year| certified("issuing", &same, Some(&root), ends_in(year)));
    let said = why(&file(&valid, "a", &[&valid, &expired], &[&ca("other")]), "a", "cert");
    assert!(said.starts_with("it is signed by no CA") && said.contains("if CN=root is"), "{said}");
    // Nor does a path to a foreign CA help.
    let crossed = certified("issuing", &same, Some(&ca("foreign")), |_| {});
    assert!(
        why(&file(&valid, "a", &[&crossed, &expired], &[&root]), "a", "cert")
            .contains("CN=issuing is at fault")
    );
}

#[test]
fn the_redis_port_refuses_a_chain_for_its_real_fault() {
    let (root, node) = (ca("root"), good(&ca("other"), "n1"));
    let [expired, valid] =
        [2020, 2300].map(|year| certified("issuing", &key(), Some(&root), ends_in(year)));
    let refusal = |tls: &Tls| port(&node, tls, 2000).expect_err("it is invalid");
    assert!(
        refusal(&file(&expired, "a", &[&expired], &[]))
            .starts_with("the intermediate certificate CN=issuing has expired")
    );
    assert!(
        refusal(&issue_with(&valid, "a", ends_in(2020))).starts_with("the certificate has expired")
    );
    let tls = issue(&valid, "a");
    assert!(refusal(&Tls { cert: valid.pem() + &tls.cert, ..tls.clone() }).contains("wrong order"));
    assert!(refusal(&Tls { key: key().serialize_pem(), ..tls }).contains("does not belong"));
}

#[test]
fn an_unsupported_constraint_is_not_called_a_forbidden_name() {
    let root = ca("root");
    let of_uris = certified("issuing", &key(), Some(&root), |params| {
        let permitted = [&[0x30, 15, 0xa0, 13, 0x30, 11, 0x86, 9][..], b"diskeyval"].concat();
        params.custom_extensions =
            vec![CustomExtension::from_oid_content(&[2, 5, 29, 30], permitted)];
    });
    for tls in [file(&of_uris, "a", &[&of_uris], &[&root]), file(&of_uris, "a", &[], &[&of_uris])] {
        assert!(
            why(&tls, "a", "cert")
                .contains("CN=issuing has name constraints on URIs, which are not supported")
        );
    }
    let of_hosts = certified("issuing", &key(), Some(&root), |params| {
        let permitted_subtrees = vec![GeneralSubtree::DnsName("example.org".into())];
        params.name_constraints =
            Some(NameConstraints { permitted_subtrees, excluded_subtrees: Vec::new() });
    });
    let host = SanType::DnsName("example.com".try_into().expect("ASCII"));
    let tls = issue_with(&of_hosts, "a", |params| params.subject_alt_names.push(host));
    assert!(why(&tls, "a", "cert").starts_with("it has a name that its CA may not give"));
}

#[test]
fn an_unsupported_hash_is_not_blamed_on_the_key() {
    let root = ca("root");
    let tls = issue(&root, "a");
    let refusal = |last: u8| {
        // The last byte of the identifier of ECDSA with SHA-256 names the hash. The certificate has
        // it twice.
        let (mut der, sha_256) =
            (chain(&tls.cert)[0].to_vec(), [0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2]);
        while let Some(at) = der.windows(8).position(|part| part == sha_256) {
            der[at + 7] = last;
        }
        explain(&good(&root, "b").check_peer(Some(&[der.into()]), false).expect_err("a refusal"))
    };
    assert!(refusal(1).ends_with("with the hash SHA-224: have it signed with SHA-256"));
    #[cfg(not(feature = "aws-lc-rs"))]
    assert!(refusal(4).ends_with("with the hash SHA-512: have it signed with SHA-256"));
    assert!(refusal(9).contains("a key of the kind"));
}

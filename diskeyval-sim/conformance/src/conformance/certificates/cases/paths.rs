//! The issuer, the validity, the usage and the format of certificates.

use rcgen::{
    BasicConstraints, CustomExtension, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa,
    NameConstraints, PKCS_ECDSA_P384_SHA384, PKCS_ED25519, date_time_ymd,
};
use rustls::pki_types::CertificateDer;

use super::{Case, CutOff, HAND, Linked, OPENSSL, RCGEN, Refused, bad, good};
use crate::conformance::certificates::der::{ByHand, san, tlv, uri};
use crate::conformance::certificates::issuer::{
    Credentials, Issuer, PEER, by, by_itself, certified_again, dns, intermediate, new_key,
    of_openssl, secret,
};
use crate::conformance::certificates::rsa;

const OURS: &[u8] = b"spiffe://diskeyval/node-1";
const UNKNOWN: &str = "it is signed by no CA in `ca`";
const FORGED: &str = "a signature is not by the key that it should be by";
const EXPIRED: &str = "it expired";
const EARLY: &str = "it becomes valid only on";
const USAGE: &str = "it is not made for this use";
const TOO_MANY: &str = "and no more than 4 are looked at";
const TOO_LARGE: &str = "they are too large";
const VERSION: &str = "it is not of X.509 version 3";
const UNREADABLE: &str = "it cannot be understood";

fn usages(issuer: &Issuer, usages: &[ExtendedKeyUsagePurpose]) -> Credentials {
    issuer.leaf(|params| params.extended_key_usages = usages.to_vec())
}

/// Returns the certificates of a chain of authorities, the lowest first, as peers show them.
fn shown(row: &[super::super::issuer::Ca]) -> Vec<&CertificateDer<'static>> {
    row.iter().rev().map(|ca| ca.der()).collect()
}

pub(super) const CASES: &[Case] = &[
    // ---- Issuer ---------------------------------------------------------------------------------
    good(
        "an-intermediate",
        RCGEN,
        "signed by an intermediate of the CA, which is shown as well",
        |issuer| {
            let row = issuer.row(1);
            by(&row[0], |_| {}).with(&shown(&row))
        },
    ),
    good("needless-company", RCGEN, "the right one, followed by four unrelated ones", |issuer| {
        issuer.leaf(|_| {}).with(&[issuer.others.der(); 4])
    }),
    good("as-many-as-may-be", RCGEN, "four intermediates, one below the other", |issuer| {
        let row = issuer.row(4);
        by(&row[3], |_| {}).with(&shown(&row))
    }),
    bad(
        "one-too-many",
        RCGEN,
        "the right one, followed by five unrelated ones",
        TOO_MANY,
        |issuer| issuer.leaf(|_| {}).with(&[issuer.others.der(); 5]),
    ),
    bad("another-authority", RCGEN, "signed by another CA", UNKNOWN, |issuer| {
        by(&issuer.others, |_| {})
    }),
    bad(
        "another-authority-and-its-certificate",
        RCGEN,
        "the same, followed by the certificate of that CA",
        UNKNOWN,
        |issuer| by(&issuer.others, |_| {}).with(&[issuer.others.der()]),
    ),
    bad(
        "a-namesake-of-the-authority",
        RCGEN,
        "signed by another CA of the same name",
        FORGED,
        |issuer| by(&issuer.namesake, |_| {}),
    ),
    bad("signed-by-itself", RCGEN, "signed by its own key", UNKNOWN, |_| by_itself()),
    bad(
        "the-authority-itself",
        RCGEN,
        "the CA's own certificate, without its key",
        "it is that of a CA",
        |issuer| Credentials { chain: vec![issuer.ours.der().clone()], key: secret(&new_key()) },
    ),
    bad(
        "an-authority-with-a-name",
        RCGEN,
        "a certificate with the right name that is that of a CA, too",
        "it is that of a CA",
        |issuer| issuer.leaf(|params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained)),
    ),
    bad(
        "without-its-intermediate",
        RCGEN,
        "signed by an intermediate, which is not shown",
        UNKNOWN,
        |issuer| by(&issuer.row(1)[0], |_| {}),
    ),
    bad(
        "an-intermediate-of-others",
        RCGEN,
        "signed by an intermediate of another CA, which is shown",
        UNKNOWN,
        |issuer| {
            let theirs = intermediate("intermediate", &issuer.others, |_| {});
            by(&theirs, |_| {}).with(&[theirs.der()])
        },
    ),
    bad(
        "signed-by-a-node",
        RCGEN,
        "signed by a certificate that is no CA's",
        "is itself no CA's certificate",
        |issuer| {
            let node =
                intermediate("node-2", &issuer.ours, |params| params.is_ca = IsCa::ExplicitNoCa);
            by(&node, |_| {}).with(&[node.der()])
        },
    ),
    bad(
        "signed-without-the-right",
        RCGEN,
        "signed by a CA whose extended key usage is another",
        USAGE,
        |issuer| {
            let ca = intermediate("intermediate", &issuer.ours, |params| {
                params.extended_key_usages = vec![ExtendedKeyUsagePurpose::CodeSigning];
            });
            by(&ca, |_| {}).with(&[ca.der()])
        },
    ),
    bad(
        "an-expired-intermediate",
        RCGEN,
        "signed by an intermediate that has expired",
        EXPIRED,
        |issuer| {
            let ca = intermediate("intermediate", &issuer.ours, |params| {
                params.not_after = date_time_ymd(2020, 1, 1)
            });
            by(&ca, |_| {}).with(&[ca.der()])
        },
    ),
    bad(
        "a-path-that-is-too-long",
        RCGEN,
        "signed by an intermediate below one that allows none",
        "(path length)",
        |issuer| {
            let upper = intermediate("upper", &issuer.ours, |params| {
                params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0))
            });
            let lower = intermediate("lower", &upper, |_| {});
            by(&lower, |_| {}).with(&[lower.der(), upper.der()])
        },
    ),
    bad(
        "a-name-beyond-its-authority",
        RCGEN,
        "a DNS name that its intermediate may not give",
        "a name that its CA may not give",
        |issuer| {
            let ca = intermediate("intermediate", &issuer.ours, |params| {
                params.name_constraints = Some(NameConstraints {
                    permitted_subtrees: vec![GeneralSubtree::DnsName("example.org".into())],
                    excluded_subtrees: Vec::new(),
                });
            });
            by(&ca, |params| params.subject_alt_names = vec![dns(PEER)]).with(&[ca.der()])
        },
    ),
    bad(
        "a-loop",
        RCGEN,
        "signed by one of two intermediates that certify each other",
        UNKNOWN,
        |issuer| {
            let first = intermediate("first", &issuer.others, |_| {});
            let second = intermediate("second", &first, |_| {});
            let back = certified_again(&first, "first", &second);
            by(&second, |_| {}).with(&[second.der(), &back])
        },
    ),
    bad(
        "many-loops",
        RCGEN,
        "four intermediates of one name, and paths in circles",
        UNKNOWN,
        |issuer| {
            let all: Vec<_> =
                (0..4).map(|_| intermediate("the same", &issuer.others, |_| {})).collect();
            let next = |of: usize| certified_again(&all[of], "the same", &all[(of + 1) % 4]);
            let circle: Vec<_> = (0..4).map(next).collect();
            by(&all[0], |params| params.is_ca = IsCa::NoCa).with(&circle.iter().collect::<Vec<_>>())
        },
    ),
    bad(
        "a-swarm",
        RCGEN,
        "120 intermediates of one name that certify each other: to look for a path takes seconds",
        TOO_MANY,
        |issuer| {
            let all: Vec<_> =
                (0..11).map(|_| intermediate("the same", &issuer.others, |_| {})).collect();
            let each = all.iter().flat_map(|of| all.iter().map(move |by| (of, by)));
            let swarm: Vec<_> =
                each.take(120).map(|(of, by)| certified_again(of, "the same", by)).collect();
            by(&all[0], |_| {}).with(&swarm.iter().collect::<Vec<_>>())
        },
    ),
    bad("a-long-path", RCGEN, "60 intermediates, one below the other", TOO_MANY, |issuer| {
        let row = issuer.row(60);
        by(&row[59], |_| {}).with(&shown(&row))
    }),
    Case {
        name: "200-intermediates",
        what: "200 intermediates, one below the other: more than 64 KiB, which TLS does not take \
               in",
        by: RCGEN,
        dials: CutOff(TOO_LARGE),
        dialled: CutOff(TOO_LARGE),
        make: |issuer| {
            let row = issuer.row(200);
            by(&row[199], |_| {}).with(&shown(&row))
        },
    },
    // ---- Validity -------------------------------------------------------------------------------
    bad("expired", RCGEN, "expired", EXPIRED, |issuer| {
        issuer.leaf(|params| params.not_after = date_time_ymd(2020, 1, 1))
    }),
    bad("expired-by-openssl", OPENSSL, "expired", EXPIRED, |_| {
        of_openssl(include_str!("../openssl/expired.pem"))
    }),
    bad("not-yet", RCGEN, "not valid yet", EARLY, |issuer| {
        issuer.leaf(|params| params.not_before = date_time_ymd(2999, 1, 1))
    }),
    bad("never", HAND, "valid until before it is valid", EXPIRED, |issuer| {
        let never =
            ByHand { not_before: b"29980101000000Z", not_after: b"20240101000000Z", ..ours() };
        issuer.sign(&never)
    }),
    bad("no-date", HAND, "valid until the 13th month", UNREADABLE, |issuer| {
        issuer.sign(&ByHand { not_after: b"29981301000000Z", ..ours() })
    }),
    // ---- Usage ----------------------------------------------------------------------------------
    good("no-usage", RCGEN, "no extended key usage: all are allowed", |issuer| usages(issuer, &[])),
    Case {
        name: "server-only",
        what: "the extended key usage `serverAuth` alone",
        by: RCGEN,
        dials: Refused(USAGE),
        dialled: Linked,
        make: |issuer| usages(issuer, &[ExtendedKeyUsagePurpose::ServerAuth]),
    },
    Case {
        name: "server-only-by-openssl",
        what: "the same",
        by: OPENSSL,
        dials: Refused(USAGE),
        dialled: Linked,
        make: |_| of_openssl(include_str!("../openssl/server-only.pem")),
    },
    Case {
        name: "client-only",
        what: "the extended key usage `clientAuth` alone",
        by: RCGEN,
        dials: Linked,
        dialled: Refused(USAGE),
        make: |issuer| usages(issuer, &[ExtendedKeyUsagePurpose::ClientAuth]),
    },
    bad("another-usage", RCGEN, "the extended key usage `codeSigning`", USAGE, |issuer| {
        usages(issuer, &[ExtendedKeyUsagePurpose::CodeSigning])
    }),
    bad(
        "any-usage",
        RCGEN,
        "the extended key usage `anyExtendedKeyUsage`, which is none of the two",
        USAGE,
        |issuer| usages(issuer, &[ExtendedKeyUsagePurpose::Any]),
    ),
    // ---- Keys and signatures --------------------------------------------------------------------
    good("p384", RCGEN, "a key on the curve P-384", |issuer| {
        issuer.of_kind(&PKCS_ECDSA_P384_SHA384)
    }),
    good("ed25519", RCGEN, "a key of the kind Ed25519", |issuer| issuer.of_kind(&PKCS_ED25519)),
    good("rsa-2048", "rcgen, hand", "an RSA key of 2048 bits", |issuer| {
        issuer.for_key(&rsa::Public::of(rsa::OF_2048_BITS), rsa::Secret::of(rsa::OF_2048_BITS))
    }),
    bad(
        "rsa-1024",
        "rcgen, hand",
        "an RSA key of 1024 bits, and a good signature by it",
        FORGED,
        |issuer| {
            issuer.for_key(&rsa::Public::of(rsa::OF_1024_BITS), rsa::Secret::of(rsa::OF_1024_BITS))
        },
    ),
    bad(
        "another-key",
        RCGEN,
        "the right certificate, and the key of somebody else",
        FORGED,
        |issuer| Credentials { key: secret(&new_key()), ..issuer.leaf(|_| {}) },
    ),
    bad("sha1", OPENSSL, "signed by way of SHA-1", "signed in a way that is not supported", |_| {
        of_openssl(include_str!("../openssl/sha1.pem"))
    }),
    bad("a-bit-of-the-signature", HAND, "one bit of the signature is another", FORGED, |issuer| {
        issuer.leaf(|_| {}).but(|der| *der.last_mut().expect("a signature") ^= 1)
    }),
    bad(
        "a-letter-of-the-name",
        HAND,
        "that of `node-2`, with `1` written over the `2`",
        FORGED,
        |issuer| {
            issuer.by_uri("spiffe://diskeyval/node-2").but(|der| {
                let at = der.windows(6).position(|six| six == b"node-2").expect("its name");
                der[at + 5] = b'1';
            })
        },
    ),
    bad(
        "two-algorithms",
        HAND,
        "another algorithm of signature outside than inside",
        "it names two ways of signing",
        |issuer| issuer.sign(&ByHand { two_algorithms: true, ..ours() }),
    ),
    // ---- Format ---------------------------------------------------------------------------------
    good(
        "an-unknown-extension",
        RCGEN,
        "an extension that nobody knows, and nobody has to",
        |issuer| issuer.leaf(|params| params.custom_extensions.push(unknown(false))),
    ),
    bad(
        "a-critical-extension",
        RCGEN,
        "one that nobody knows, and everybody has to",
        "an extension that is critical",
        |issuer| issuer.leaf(|params| params.custom_extensions.push(unknown(true))),
    ),
    bad("version-1", HAND, "of X.509 version 1, with a CN", VERSION, |issuer| {
        issuer.sign(&ByHand { version: 0, extensions: Vec::new(), ..by_cn() })
    }),
    bad("version-2", HAND, "of X.509 version 2", VERSION, |issuer| {
        issuer.sign(&ByHand { version: 1, ..ours() })
    }),
    bad("bytes-behind", HAND, "a byte after the certificate", UNREADABLE, |issuer| {
        issuer.leaf(|_| {}).but(|der| der.push(0))
    }),
    bad("cut-off", HAND, "the last byte is missing", UNREADABLE, |issuer| {
        issuer.leaf(|_| {}).but(|der| {
            der.pop();
        })
    }),
    bad("no-certificate-at-all", HAND, "bytes that are no certificate", UNREADABLE, |issuer| {
        issuer.leaf(|_| {}).but(|der| *der = b"-----BEGIN CERTIFICATE-----".to_vec())
    }),
    bad("nested", HAND, "three thousand lists, one in the other", UNREADABLE, |issuer| {
        issuer
            .leaf(|_| {})
            .but(|der| *der = (0..3000).fold(Vec::new(), |inner, _| tlv(0x30, &inner)))
    }),
    bad("a-length-that-lies", HAND, "a list that says it has 4 GiB", UNREADABLE, |issuer| {
        issuer.leaf(|_| {}).but(|der| *der = vec![0x30, 0x84, 0xff, 0xff, 0xff, 0xff, 0x30])
    }),
];

fn ours() -> ByHand {
    ByHand::new(Vec::new(), vec![san(&[uri(OURS)])])
}

fn by_cn() -> ByHand {
    use crate::conformance::certificates::der::{UTF8, cn, set_of};
    ByHand::new(vec![set_of(&[cn(UTF8, b"node-1")])], Vec::new())
}

fn unknown(critical: bool) -> CustomExtension {
    let mut extension =
        CustomExtension::from_oid_content(&[1, 3, 6, 1, 4, 1, 55555, 1], tlv(0x04, b"?"));
    extension.set_criticality(critical);
    extension
}

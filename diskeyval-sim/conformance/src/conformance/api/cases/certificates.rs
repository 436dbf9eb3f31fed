//! Certificates: which ones are accepted, and how they are replaced while nodes run.

use std::assert_matches;
use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use diskeyval_core::host::certs::Authority;
use diskeyval_core::host::{RenewalError, StartError};
use diskeyval_core::{ConfigError, Event, Refusal, Tls};

use super::super::Node;
use super::super::fixture::{
    self, Fixture, NAMES, end_all, free, id, known, peer, port_of, refused, renew, until,
    wait_for_event,
};

pub(super) async fn certificates(fixture: &Fixture<'_>) {
    let mut config = fixture.config("n1");
    config.tls = fixture.config("n2").tls;
    let error = fixture.refusal(config);
    assert_matches!(error, StartError::Config(ConfigError::BadTls { .. }));
    assert!(error.to_string().contains("n2"), "{error}");

    // Two of three certificates are valid, and the third is signed by another authority.
    let listeners = NAMES.map(|_| free());
    let ports = listeners.each_ref().map(port_of);
    let foreign = fixture::certificates();
    let nodes: Vec<_> = NAMES
        .iter()
        .zip(listeners)
        .map(|(name, listener)| {
            let others = NAMES.iter().zip(ports).filter(|(other, _)| *other != name);
            let mut config = others
                .fold(fixture.config(name), |config, (other, port)| peer(config, other, port));
            config.founding_grace = Duration::from_millis(100);
            if *name == "n3" {
                config.tls = foreign.get(&id(name)).cloned();
            }
            fixture.start_on(listener, config)
        })
        .collect();
    let trouble = async |of: &Node, with| {
        known(of, with).await.and_then(|peer| peer.trouble).unwrap_or_default()
    };
    for node in &nodes[..2] {
        node.set("k", "v").await.expect("two are a majority");
        until("it says what is wrong with the third", async || {
            trouble(node, "n3").await.contains("certificate")
        })
        .await;
        assert!(known(node, "n3").await.is_some_and(|n3| !n3.linked));
    }
    // Seen in its state: an event may have been reported before anyone reads events.
    until("the third says what is wrong", async || {
        trouble(&nodes[2], "n1").await.contains("certificate")
    })
    .await;
    let why = refused(nodes[2].wait_ready(Duration::from_millis(300)).await);
    assert_matches!(why, Refusal::NotAdmitted { .. });
    let why = refused(nodes[2].wait_leader(Duration::ZERO).await);
    assert_matches!(why, Refusal::NoQuorum { .. });
    assert!(!nodes[2].ready() && nodes[2].fault().is_none());
    end_all(&nodes).await;
}

pub(super) async fn certificates_are_renewed(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let mut events = nodes[0].events().expect("room for a reader");
    nodes[0].status().await.expect("it listens now");
    let own = |name: &str| fixture.config(name).tls.expect("it has some");
    let bad = async |tls: Tls| renew(&nodes[0], tls).await.expect_err("it must not be taken");
    let error = bad(own("n2")).await;
    assert_matches!(&error, RenewalError::Bad(why) if why.to_string().contains("n2"));
    let error = bad(Tls { key: own("n2").key, ..own("n1") }).await;
    assert_matches!(&error, RenewalError::Bad(ConfigError::BadTls { part: "key", .. }));
    wait_for_event(&mut events, "that they were refused", |event| {
        matches!(event, Event::CertsRefused { .. })
    })
    .await;
    assert_matches!(nodes[0].reload().await, Err(RenewalError::NoFiles));
    nodes[0].set("k", "before").await.expect("what was in force stays in force");

    // From now on, all nodes also trust another authority; then this node gets a certificate from
    // that one.
    let foreign = fixture::certificates();
    let theirs = |name: &str| foreign[&id(name)].clone();
    for node in &nodes {
        let own = own(node.id().as_str());
        let ca = [&own.ca[..], &theirs("n1").ca].concat();
        renew(node, Tls { ca, ..own }).await.expect("both are trusted");
    }
    let ca = [&own("n1").ca[..], &theirs("n1").ca].concat();
    renew(&nodes[0], Tls { ca, ..theirs("n1") }).await.expect("it is for this node");
    wait_for_event(&mut events, "that they were renewed", |event| *event == Event::CertsRenewed)
        .await;
    until("all are linked", async || {
        nodes[0].members().await.expect("it runs").iter().all(|member| member.linked)
    })
    .await;
    for node in &nodes {
        node.set("k", "after").await.expect("committed");
    }
    let certificates =
        nodes[0].status().await.expect("it runs").certificates.expect("a driver tells");
    assert_eq!(certificates.ca.len(), 2);
    end_all(&nodes).await;
    assert_matches!(renew(&nodes[0], own("n1")).await, Err(RenewalError::Ended(_)));
}

/// Returns a certificate from this authority for a node.
fn issue(authority: &Authority, name: &str) -> Tls {
    let issued = authority.issue_node(&id(name)).expect("a certificate");
    Tls { cert: issued.cert_pem, key: issued.key_pem, ca: authority.cert_pem().to_owned() }
}

/// Returns two authorities, and three nodes with certificates of the first.
async fn three(fixture: &Fixture<'_>) -> (Authority, Authority, Vec<Node>) {
    let (ours, other) =
        (Authority::new("ours").expect("a CA"), Authority::new("other").expect("a CA"));
    let nodes = fixture
        .found_with(&NAMES, |config| config.tls = Some(issue(&ours, config.node_id.as_str())))
        .await;
    (ours, other, nodes)
}

pub(super) async fn certificates_that_cannot_be_used(fixture: &Fixture<'_>) {
    let (ours, other, nodes) = three(fixture).await;
    let mut events = nodes[0].events().expect("room for a reader");
    // Not the days that are left: they change while this runs.
    let certificates = async || {
        let told = nodes[0].status().await.expect("it runs").certificates.expect("a driver tells");
        let all = [vec![told.own], told.ca, told.peers].concat();
        all.into_iter().map(|one| (one.name, one.not_after)).collect::<Vec<_>>()
    };
    let before = certificates().await;
    let good = issue(&ours, "n1");
    for (tls, said) in [
        (issue(&ours, "n2"), "n2"),
        (Tls { key: issue(&ours, "n1").key, ..good.clone() }, "does not belong"),
        (Tls { ca: good.ca.clone(), ..issue(&other, "n1") }, "signed by no CA"),
        (Tls { ca: String::new(), ..good.clone() }, "empty"),
        (Tls { cert: "nonsense".to_owned(), ..good.clone() }, "no PEM text"),
    ] {
        let refused = renew(&nodes[0], tls).await.expect_err(said);
        assert!(
            matches!(refused, RenewalError::Bad(_)) && refused.to_string().contains(said),
            "{refused}"
        );
        wait_for_event(
            &mut events,
            said,
            |event| matches!(event, Event::CertsRefused { why } if why.contains(said)),
        )
        .await;
    }
    assert_eq!(certificates().await, before);
    renew(&nodes[0], good).await.expect("it is good");
    wait_for_event(&mut events, "that they were renewed", |event| *event == Event::CertsRenewed)
        .await;
    nodes[0].set("k", "v").await.expect("links move over");
    end_all(&nodes).await;
}

pub(super) async fn an_authority_is_replaced(fixture: &Fixture<'_>) {
    let (old, new, nodes) = three(fixture).await;
    let both = [old.cert_pem(), new.cert_pem()].concat();
    for (issuer, ca) in [(&old, &both[..]), (&new, &both), (&new, new.cert_pem())] {
        for (node, name) in nodes.iter().zip(NAMES) {
            let before = node.metrics().links_up;
            renew(node, Tls { ca: ca.to_owned(), ..issue(issuer, name) })
                .await
                .expect("it is good");
            until("both links are made anew", async || node.metrics().links_up >= before + 2).await;
            node.set("step", name).await.expect("a quorum");
        }
    }
    for node in &nodes {
        let certificates = node.status().await.expect("it runs").certificates.expect("it has some");
        assert_eq!(certificates.ca.len(), 1);
        assert!(certificates.ca[0].name.contains("other"), "{certificates:?}");
        assert!(
            certificates.own.days_left >= 729 && certificates.peers.len() == 2,
            "{certificates:?}"
        );
        assert!(node.members().await.expect("it runs").iter().all(|member| member.linked));
    }
    end_all(&nodes).await;
}

pub(super) async fn an_authority_that_is_trusted_no_more(fixture: &Fixture<'_>) {
    let (ours, other, nodes) = three(fixture).await;
    let both = [ours.cert_pem(), other.cert_pem()].concat();
    let mut events = nodes[0].events().expect("room for a reader");
    for (node, name) in nodes.iter().zip(NAMES).skip(1) {
        renew(node, Tls { ca: both.clone(), ..issue(&ours, name) }).await.expect("it is good");
    }
    // Only this node gets the new certificate, and it no longer trusts the former authority. This
    // is the wrong way to replace one.
    renew(&nodes[0], issue(&other, "n1")).await.expect("it is good");
    let mut cut = BTreeSet::new();
    while cut.len() < 2 {
        wait_for_event(&mut events, "that both links are cut", |event| {
            matches!(event, Event::LinkDown { peer, why }
                if why.to_string().contains("this end refuses the certificate")
                    && cut.insert(peer.clone()))
        })
        .await;
    }
    nodes[1].set("k", "v").await.expect("the others go on");
    // Nodes that it trusts connect again, and the others do not.
    renew(&nodes[1], Tls { ca: both, ..issue(&other, "n2") }).await.expect("it is good");
    until("n1 has a link to n2", async || known(&nodes[0], "n2").await.is_some_and(|n2| n2.linked))
        .await;
    assert!(known(&nodes[0], "n3").await.is_none_or(|n3| !n3.linked));
    end_all(&nodes).await;
}

pub(super) async fn certificate_files_that_change(fixture: &Fixture<'_>) {
    let (ours, other) =
        (Authority::new("ours").expect("a CA"), Authority::new("other").expect("a CA"));
    let dir = fixture.dir("certificates");
    fs::create_dir_all(&dir).expect("a directory");
    let path = |name: &str| format!("{dir}/{name}");
    // Files are replaced atomically.
    let put = |name: &str, text: &str| {
        let half = path("new");
        fs::write(&half, text).and_then(|()| fs::rename(&half, path(name))).expect(name);
    };
    let place = |authority: &Authority| {
        let tls = issue(authority, "n1");
        put("ca.pem", &tls.ca);
        put("cert.pem", &tls.cert);
        put("key.pem", &tls.key);
    };
    place(&ours);
    let mut config = fixture.config("n1");
    config.tls = None;
    config = config.tls_files(&path("cert.pem"), &path("key.pem"), &path("ca.pem"));
    config.tls_files.as_mut().expect("just set").look_every = Duration::from_millis(20);
    let node = fixture.start(config);
    let mut events = node.events().expect("room for a reader");
    let ca = async || {
        node.status().await.expect("it runs").certificates.expect("it has some").ca[0].name.clone()
    };
    let former = ca().await;
    put("key.pem", "half");
    wait_for_event(&mut events, "that they were refused", |event| {
        matches!(event, Event::CertsRefused { .. })
    })
    .await;
    assert_eq!(ca().await, former);
    place(&other);
    wait_for_event(&mut events, "that they were renewed", |event| *event == Event::CertsRenewed)
        .await;
    assert!(
        ca().await.contains("other") && former.contains("ours"),
        "{former}, then {}",
        ca().await
    );
    node.end().await;
}

//! The recipes of the manual, under faults and beside each other.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::{Bytes, Error, KeyRange, Node, Op, Read};

use crate::repeats::repeats;

mod of_the_manual;

use of_the_manual::{book, dissolve, join, pay, take_seat};

#[test]
fn the_recipes_are_those_of_the_manual() {
    let manual = concat!(
        include_str!("../../../docs/src/api.md"),
        include_str!("../../../docs/src/recipes-ranges.md")
    );
    let words = |text: &str| -> String {
        let text = text.replace("pub(super)", "").replace("std::error::", "");
        text.chars().filter(|letter| letter.is_alphanumeric()).collect()
    };
    let recipes = include_str!("recipes/of_the_manual.rs").split("pub(super) async fn").skip(1);
    for recipe in recipes {
        let (recipe, _) = recipe.split_once("\n}\n").expect("the end of a function");
        assert!(words(manual).contains(&words(recipe)), "{recipe}");
    }
}

/// What callers were told. It survives crashes.
#[derive(Default)]
struct Told {
    seated: BTreeSet<String>,
    booked: BTreeSet<String>,
    /// The entries of the feed, as the longest reader has seen them.
    feed: Vec<Bytes>,
}

#[test]
fn the_recipes_keep_their_promises_under_faults() {
    let sim = Sim::builder().time(Duration::from_secs(8)).build().expect("possible");
    sim.assert_clean(0..repeats(3, 20), || Test::new(use_all_recipes));
}

async fn use_all_recipes(cluster: Cluster) {
    let told = Rc::<RefCell<Told>>::default();
    let shared = (cluster.clone(), told.clone());
    cluster.on_each_node(move |node: Node| {
        let (cluster, told) = shared.clone();
        async move {
            let mut read = Vec::new();
            loop {
                _ = cluster.request(use_one(&node, &told, &mut read)).await;
                node.sleep(Duration::from_millis(40)).await;
            }
        }
    });
    cluster.recovered().await;
    cluster.sleep(Duration::from_secs(2)).await;
    let (seated, booked) = (told.borrow().seated.clone(), told.borrow().booked.clone());
    let view =
        cluster.on_leader(|node: Node| async move { node.view_with(Read::Linearizable).await });
    let view = view.await.expect("no more crashes").expect("it serves");
    let under = |prefix: &'static str| -> BTreeMap<String, String> {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace('"', "");
        let range = KeyRange::prefix(prefix);
        let pairs = view.range(&range);
        pairs.map(|(key, found)| (text(&key[prefix.len()..]), text(&found.value))).collect()
    };
    let number =
        |key: &str| usize::try_from(view.counter(key).expect("a number")).expect("a count");

    let (seats, marks) = (under("seats/"), under("booked/"));
    assert!(seats.len() <= 10 && seated.iter().all(|user| seats.contains_key(user)));
    assert_eq!(number("seats-sold"), seats.len());
    assert!(booked.iter().all(|payment| marks.contains_key(payment)));
    assert_eq!(number("balance"), marks.len());
    assert!([0, 5000].contains(&(number("ann") + number("bob"))));
    let indexed = under("users/").into_iter().map(|(user, team)| (format!("{team}/{user}"), user));
    assert_eq!(under("by-team/"), indexed.collect());
    let feed = Vec::from_iter(view.range(&KeyRange::feed("audit/")).map(|(key, _)| key.clone()));
    let seen = &told.borrow().feed;
    assert!(feed.iter().zip(seen).all(|(stored, seen)| stored == seen), "a reader has missed one");
}

async fn use_one(node: &Node, told: &RefCell<Told>, read: &mut Vec<Bytes>) -> Option<()> {
    let draw = |count: u128| node.random_id() % count;
    let (user, team) = (draw(15).to_string(), draw(3).to_string());
    match draw(8) {
        0 => _ = take_seat(node, &user).await.ok()?.then(|| told.borrow_mut().seated.insert(user)),
        1 => join(node, &user, &team).await.ok()?,
        2 => _ = dissolve(node, &team).await.ok()?,
        3 => {
            let payment = draw(100).to_string();
            book(node, &payment, 1).await.ok()?;
            told.borrow_mut().booked.insert(payment);
        }
        4 => {
            let open = Op::set("ann", "5000").only_if(diskeyval_smol::Expect::Absent);
            _ = node.batch(open).await.ok()?;
            pay(node).await.ok()?;
        }
        5 => _ = node.append("audit/", user).await.ok()?,
        _ => read_on(node, told, read).await.ok()?,
    }
    Some(())
}

async fn read_on(node: &Node, told: &RefCell<Told>, read: &mut Vec<Bytes>) -> Result<(), Error> {
    let cursor = read.last().cloned().unwrap_or_default();
    let page = node.scan(KeyRange::feed("audit/").after(cursor), Read::Local).await?;
    read.extend(page.pairs.into_iter().map(|(key, _)| key));
    let longest = &mut told.borrow_mut().feed;
    assert!(read.iter().zip(&*longest).all(|(own, other)| own == other), "two readers differ");
    if read.len() > longest.len() {
        longest.clone_from(read);
    }
    Ok(())
}

//! Keys that stay while their processes run.

use super::*;

const TTL: Duration = Duration::from_secs(30);

fn register(world: &mut World, handle: &Handle, key: String, value: &'static str) {
    let handle = handle.clone();
    world.spawn(async move { handle.register(key, value, TTL).await });
}

#[test]
fn the_newer_process_has_the_key_and_the_other_takes_over() {
    for (ends, stays) in [(0, "new"), (1, "old")] {
        let mut world = World::new(|_| ());
        let reader = world.process();
        for value in ["old", "new"] {
            let handle = world.process();
            register(&mut world, &handle, "k".into(), value);
            world.settle();
        }
        let written = world.run(reader.get_with("k", Read::Local)).expect("read").expect("a key");
        (0..10).for_each(|_| world.advance(TTL / 3));
        assert_eq!(written.value, "new");
        assert_eq!(
            world.run(reader.get_with("k", Read::Local)),
            Ok(Some(written)),
            "neither writes again"
        );

        world.tasks.remove(ends);
        world.settle();
        assert_eq!(world.run(reader.get("k")), Ok(Some(stays.into())));
        world.tasks.clear();
        world.settle();
        assert_eq!(world.run(reader.get("k")), Ok(None));
    }
}

#[test]
fn deleted_keys_return_with_a_bounded_number_of_watches() {
    let mut world = World::new(|_| ());
    let handle = world.process();
    (0..1100).for_each(|key| register(&mut world, &handle, key.to_string(), "here"));
    world.settle();
    assert_eq!(world.open.len(), 1024);
    (0..1100).for_each(|key| _ = world.spawn(handle.delete(key.to_string())));
    world.settle();
    assert_eq!(world.run_alone(handle.len()), Ok(1024));
    world.advance(TTL / 3);
    assert_eq!(world.run_alone(handle.len()), Ok(1100));
}

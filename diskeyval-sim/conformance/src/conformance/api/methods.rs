//! The methods of a product, one a line.

/// Passes the methods of a type to the macro `$then`, after the tokens `$with`.
///
/// `async` stands for `fn` where an asynchronous product returns a future. `move self` is the method's own value.
///
/// After `=` is how an adapter of this repository is called whose method takes other arguments, or returns a reference. After a
/// comma is the name of the method in the product, if it is another one.
///
/// Each group of methods begins with the `self` of its signatures, since a macro cannot use that of another one.
#[doc(hidden)]
#[macro_export]
macro_rules! api_methods {
    (Node $then:ident $($with:tt)*) => { $crate::api_methods! { Store Node $then $($with)* { self Node
        async backup(&self, read: Read) -> Result<BackupStream, Error>;
        async init(&self) -> Result<bool, Error>;
        async init_from(&self, backup: Backup) -> Result<Recovery, Error>;
        fn record(&self) -> Option<FlightRecording>;
        async snapshot(&self) -> Result<u64, Error>;
        fn events(&self) -> Result<Events, TooManyWatchers>;
        fn events_without_changes(&self) -> Result<Events, TooManyWatchers>;
        fn local_addr(&self) -> SocketAddr;
        fn monitor_addr(&self) -> Option<SocketAddr>;
        fn redis_addr(&self) -> Option<SocketAddr>;
        fn redis_sentinel_addr(&self) -> Option<SocketAddr>;
        async leave(&self) -> ();
        fn peers(&self) -> Vec<Peer>;
        fn is_leader(&self) -> bool;
        fn leader_id(&self) -> Option<NodeId>;
        fn ready(&self) -> bool;
        fn fault(&self) -> Option<Fault>;
        async wait_leader(&self, timeout: Duration) -> Result<NodeId, Error>;
        async wait_ready(&self, timeout: Duration) -> Result<(), Error>;
        async wait_open(&self) -> Result<(), StorageFault>;
        async transfer_leadership(&self, to: Option<NodeId>, timeout: Duration) -> Result<(), Error>
            = self.0.transfer_leadership(to.as_ref(), timeout);
        async reconfigure(&self, members: Vec<Member>) -> Result<u64, Error>;
        async add_learner(&self, member: Member) -> Result<u64, Error>;
        async promote(&self, node: NodeId) -> Result<u64, Error> = self.0.promote(&node);
        async remove(&self, node: NodeId) -> Result<u64, Error> = self.0.remove(&node);
        async update_address(&self, node: NodeId, address: Address) -> Result<u64, Error>
            = self.0.update_address(&node, address);
        fn submit_change(&self, change: MemberChange) -> Pending<u64>;
        async members(&self) -> Result<Vec<MemberStatus>, Error>;
        async recover(&self, timeout: Duration) -> Result<Recovery, Error>
            = self.0.recover_accepting_data_loss(timeout), "Node::recover_accepting_data_loss";
    } } };

    (Client $then:ident $($with:tt)*) => { $crate::api_methods! { Store Client $then $($with)* { self Client
        fn is_connected(&self) -> bool;
    } } };

    // Those that nodes and clients have.
    (Store $of:ident $then:ident $($with:tt)*) => { $then! { $($with)* { self $of
        fn id(&self) -> NodeId = self.0.id().clone();
        fn with_timeout(&self, budget: Duration) -> $of;
        async set(&self, key: Bytes, value: Bytes) -> Result<Commit, Error>;
        async delete(&self, key: Bytes) -> Result<Deleted, Error>;
        async compare_and_set(&self, key: Bytes, expect: Expect, value: Bytes) -> Result<Swap, Error>;
        fn submit(&self, command: Command) -> Pending<Outcome>;
        async batch(&self, batch: Batch) -> Result<BatchResult, Error>;
        fn submit_batch(&self, batch: Batch) -> Pending<BatchResult>;
        async add(&self, key: Bytes, by: i64) -> Result<Added, Error>;
        async counter(&self, key: Bytes) -> Result<i64, Error>;
        async typed_json(&self, key: Bytes, value: i64) -> Result<Commit, Error>
            = self.0.typed_json().set(key, &value);
        async compare_and_delete(&self, key: Bytes, expect: Expect) -> Result<Swap, Error>;
        async update(&self, key: Bytes, change: Change) -> Result<Commit, Error>;
        async try_update(&self, key: Bytes, change: TryChange) -> Result<usize, Error>;
        async transaction(&self, body: Body) -> Result<usize, Error>;
        async mirror(&self, prefix: Bytes) -> Result<Mirror<Bytes>, Error>;
        async holder(&self, name: Bytes) -> Result<Option<Holder>, Error>;
        async watch_holder(&self, name: Bytes) -> Result<HolderWatcher, Error>;
        async set_with(&self, key: Bytes, value: Bytes, expiry: Expiry) -> Result<Commit, Error>;
        async expire(&self, key: Bytes, expiry: Expiry) -> Result<bool, Error>;
        async get_and_expire(&self, key: Bytes, expiry: Expiry) -> Result<Option<Versioned>, Error>;
        fn with_expiry(&self, expiry: Expiry) -> $of;
        async add_expiring(&self, key: Bytes, by: i64, ttl: Duration) -> Result<Added, Error>;
        async register(&self, key: Bytes, value: Bytes, ttl: Duration) -> Result<(), Error>;
        async ended(&self) -> Result<(), Fault>;
        fn random_id(&self) -> u128;
        fn time_of_day(&self) -> ::std::time::SystemTime;
        async lease(&self, ttl: Duration) -> Result<Lease, Error>;
        async lock(&self, name: Bytes, ttl: Duration) -> Result<Lock, Error>;
        async lock_timeout(&self, name: Bytes, ttl: Duration, timeout: Duration) -> Result<Option<Lock>, Error>;
        async try_lock(&self, name: Bytes, ttl: Duration) -> Result<Option<Lock>, Error>;
        fn campaign(&self, name: Bytes, ttl: Duration) -> Campaign;
        async get(&self, key: Bytes) -> Result<Option<Bytes>, Error>;
        async get_with(&self, key: Bytes, read: Read) -> Result<Option<Versioned>, Error>;
        fn submit_get(&self, key: Bytes, read: Read) -> Pending<Option<Versioned>>;
        async view(&self) -> Result<View, Error>;
        async view_with(&self, read: Read) -> Result<View, Error>;
        async scan(&self, scan: Scan, read: Read) -> Result<Page, Error>;
        async exists(&self, key: Bytes) -> Result<bool, Error>;
        async count(&self, range: KeyRange) -> Result<u64, Error>;
        async len(&self) -> Result<usize, Error>;
        async is_empty(&self) -> Result<bool, Error>;
        async watch(&self, watch: Watch) -> Result<Watcher, Error>;
        async watch_prefix(&self, prefix: Bytes) -> Result<Watcher, Error>;
        fn metrics(&self) -> Metrics;
        async status(&self) -> Result<Status, Error>;
        async readiness(&self) -> Result<(), Error>;
        async prometheus(&self) -> Result<String, Error>;
        async typed_set(&self, key: Bytes, value: Parcel) -> Result<Commit, Error>
            = self.0.typed_postcard().set(key, &value), "Typed::set";
        async typed_set_with(&self, key: Bytes, value: Parcel, expiry: Expiry) -> Result<Commit, Error>
            = self.0.typed_postcard().set_with(key, &value, expiry), "Typed::set_with";
        async typed_get(&self, key: Bytes) -> Result<Option<Parcel>, Error>
            = self.0.typed_postcard().get(key), "Typed::get";
        async typed_get_with(&self, key: Bytes, read: Read) -> Result<Option<Parcel>, Error>
            = self.0.typed_postcard().get_with(key, read), "Typed::get_with";
        async typed_get_versioned(&self, key: Bytes, read: Read) -> Result<Option<Versioned<Parcel>>, Error>
            = self.0.typed_postcard().get_versioned(key, read), "Typed::get_versioned";
        async typed_swap(&self, key: Bytes, expect: Option<Parcel>, value: Parcel) -> Result<Swap, Error>
            = self.0.typed_postcard().compare_and_set(key, expect.as_ref(), &value), "Typed::compare_and_set";
        async typed_swap_with(&self, key: Bytes, expect: Expect, value: Parcel) -> Result<Swap, Error>
            = self.0.typed_postcard().compare_and_set_with(key, expect, &value), "Typed::compare_and_set_with";
        async typed_compare_and_delete(&self, key: Bytes, expect: Parcel) -> Result<Swap, Error>
            = self.0.typed_postcard().compare_and_delete(key, &expect), "Typed::compare_and_delete";
        async typed_update(&self, key: Bytes, change: ParcelChange) -> Result<Commit, Error>
            = self.0.typed_postcard().update(key, change), "Typed::update";
        async typed_delete(&self, key: Bytes) -> Result<Deleted, Error>
            = self.0.typed_postcard::<Parcel>().delete(key), "Typed::delete";
        async typed_exists(&self, key: Bytes) -> Result<bool, Error>
            = self.0.typed_postcard::<Parcel>().exists(key), "Typed::exists";
        async typed_scan(&self, scan: Scan, read: Read) -> Result<TypedPage<Parcel>, Error>
            = self.0.typed_postcard().scan(scan, read), "Typed::scan";
        async typed_watch(&self, watch: Watch) -> Result<Watcher<TypedUpdate<Parcel>>, Error>
            = self.0.typed_postcard().watch(watch), "Typed::watch";
        async typed_watch_prefix(&self, prefix: Bytes) -> Result<Watcher<TypedUpdate<Parcel>>, Error>
            = self.0.typed_postcard().watch_prefix(prefix), "Typed::watch_prefix";
        async typed_try_update(&self, key: Bytes, change: TryParcelChange) -> Result<u32, Error>
            = self.0.typed_postcard().try_update(key, change), "Typed::try_update";
        async typed_get_and_expire(&self, key: Bytes, expiry: Expiry) -> Result<Option<Parcel>, Error>
            = self.0.typed_postcard().get_and_expire(key, expiry), "Typed::get_and_expire";
        async typed_get_in(&self, key: Bytes) -> Result<Option<Parcel>, Error>
            = self.0.transaction(|tx| self.0.typed_postcard().get_in(tx, key.clone())), "Typed::get_in";
        async typed_set_in(&self, key: Bytes, value: Parcel) -> Result<(), Error>
            = self.0.transaction(|tx| self.0.typed_postcard().set_in(tx, key.clone(), &value)), "Typed::set_in";
        async typed_set_in_with(&self, key: Bytes, value: Parcel, expiry: Expiry) -> Result<(), Error>
            = self.0.transaction(|tx| self.0.typed_postcard().set_in_with(tx, key.clone(), &value, expiry)), "Typed::set_in_with";
        async typed_with_expiry(&self, key: Bytes, value: Parcel, expiry: Expiry) -> Result<Commit, Error>
            = self.0.typed_postcard().with_expiry(expiry).set(key, &value), "Typed::with_expiry";
        async typed_mirror(&self, prefix: Bytes) -> Result<Mirror<Parcel>, Error>
            = self.0.typed_postcard().mirror(prefix), "Typed::mirror";
        fn typed_set_op(&self, key: Bytes, value: Parcel) -> Result<Op, Error>
            = self.0.typed_postcard().set_op(key, &value), "Typed::set_op";
        fn typed_expect_value(&self, value: Parcel) -> Result<Expect, Error>
            = self.0.typed_postcard().expect_value(&value), "Typed::expect_value";
        async wait_serving(&self, timeout: Duration) -> Result<(), Error>;
        async reload_tls(&self, tls: Tls) -> Result<(), RenewalError>
            = self.0.reload_tls(&tls.cert, &tls.key, &tls.ca);
        async reload(&self) -> Result<(), RenewalError>;
        async end(&self) -> ();
        fn stop(&self) -> ();
    } } };

    (Cluster $then:ident $($with:tt)*) => { $then! { $($with)* { self Cluster
        fn node(&self, number: usize) -> Node;
        fn nodes(&self) -> Vec<Node>;
        async client(&self) -> Result<Client, ClusterError>;
        async leader(&self, timeout: Duration) -> Result<Node, Error>;
        async end(&self) -> ();
    } } };

    (Pending $then:ident $($with:tt)*) => { $then! { $($with)* { self Pending
        fn wait(move self) -> Result<T, Error> = waited(self.0);
        async wait_timeout(&mut self, span: Duration) -> Option<Result<T, Error>>;
        fn try_take(&mut self) -> Option<Result<T, Error>>;
    } } };

    (Events $then:ident $($with:tt)*) => { $then! { $($with)* { self Events
        async next(&mut self) -> Option<Notice>;
        async next_timeout(&mut self, span: Duration) -> Option<Notice>;
        fn try_next(&mut self) -> Option<Notice>;
        fn is_over(&self) -> bool;
    } } };

    (Watcher $then:ident $($with:tt)*) => { $then! { $($with)* { self Watcher
        async next(&mut self) -> Option<WatchEvent<U>>;
        async next_timeout(&mut self, span: Duration) -> Option<WatchEvent<U>>;
        fn try_next(&mut self) -> Option<WatchEvent<U>>;
        fn position(&self) -> Position;
        fn is_over(&self) -> bool;
        fn is_complete(&self) -> bool;
        fn end(&self) -> Option<Error> = self.0.end().cloned();
    } } };

    (Mirror $then:ident $($with:tt)*) => { $then! { $($with)* { self Mirror
        fn get(&self, key: Bytes) -> Result<Option<T>, Error>;
        fn view(&self) -> MirrorView<T>;
        fn age(&self) -> Duration;
        async changed(&mut self) -> Result<MirrorView<T>, Error>;
    } } };

    (HolderWatcher $then:ident $($with:tt)*) => { $then! { $($with)* { self HolderWatcher
        fn current(&self) -> Option<Holder>;
        async changed(&mut self) -> Result<Option<Holder>, Error>;
    } } };

    (Lease $then:ident $($with:tt)*) => { $then! { $($with)* { self Lease
        fn id(&self) -> LeaseId;
        fn remaining(&self) -> Duration;
        fn is_lost(&self) -> bool;
        async wait_lost(&self, span: Duration) -> bool;
        async lost(&self) -> ();
        async revoke(move self) -> Result<(), Error>;
    } } };

    (Lock $then:ident $($with:tt)*) => { $then! { $($with)* { self Lock
        fn token(&self) -> u64;
        fn check(&self) -> Op;
        fn check_in(move self) -> Body = Box::new(move |tx: &mut _| self.0.check_in(tx).map(|()| 0_usize)) as Body;
        fn lease(&self) -> LeaseId = self.0.lease().id();
        fn is_lost(&self) -> bool;
        async wait_lost(&self, span: Duration) -> bool;
        async lost(&self) -> ();
        async unlock(move self) -> Result<(), Error>;
    } } };

    (Recoverable $then:ident $($with:tt)*) => { $then! { $($with)* { self Recoverable
        fn report(&self) -> Recovery = self.0.report().clone();
        async accept_data_loss(move self) -> Result<Recovered, RecoverError>;
    } } };
}

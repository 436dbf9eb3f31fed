//! The kinds of a [`Store`](super::Store). `A` is the [`Adapter`](super::Adapter) that starts it.

use std::marker::PhantomData;

/// A member of the cluster.
#[derive(Clone, Debug)]
pub struct Node<A = ()>(PhantomData<A>);

/// A program that uses a cluster without being a member.
#[derive(Clone, Debug)]
pub struct Client<A = ()>(PhantomData<A>);

/// A member or a client, as a configuration says.
#[derive(Clone, Debug)]
pub struct Any<A = ()>(PhantomData<A>);

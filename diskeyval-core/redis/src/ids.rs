//! The ids of clients and of requests to the node.

/// The id of a connection. The caller of [`Server::connect`](crate::Server::connect) chooses it,
/// and `CLIENT ID` returns it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

/// The id of a request to the node. Its answer has the same id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(u64);

impl RequestId {
    /// Advances this counter, and returns its new value.
    pub(crate) fn advance(&mut self) -> RequestId {
        self.0 += 1;
        *self
    }
}

impl From<RequestId> for u64 {
    fn from(request: RequestId) -> u64 {
        request.0
    }
}

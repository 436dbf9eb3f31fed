//! Passes the commands of remote clients to the driver, which carries them out as those of its
//! control socket, and passes its replies back. The engine reads neither.
//!
//! A client has one question open at a time, and gets a long answer by asking for each part. So a
//! slow reader costs the node one part.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use bytes::Bytes;

use super::{Server, unable, unread_answers};
use crate::io::{Effect, RemoteCommand};
use crate::transport::{ClientReply, Failure};
use crate::types::{ConnId, Refusal};

/// The clients that have sent a command, each with the number of its open question.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Commands(BTreeMap<ConnId, Option<u64>>);

impl Commands {
    /// Returns the effect that passes a command on.
    pub(super) fn receive(
        &mut self,
        conn: ConnId,
        question: u64,
        request: Bytes,
        server: &Server<'_>,
    ) -> Result<Effect, Failure> {
        let links = &server.transport.clients;
        // The name of an observer is that of a node, which no rule for clients means.
        let Some(name) = server.restricted_name(conn) else {
            let why = "an observer sends no commands".into();
            return Err(Failure::Refused(Refusal::AccessDenied { why }));
        };
        if links.is_behind(conn) {
            return Err(unread_answers());
        }
        let open = self.0.entry(conn).or_default();
        if open.is_some() {
            return Err(unable("another command of the client is under way"));
        }
        *open = Some(question);
        let is_of_admin = links.access_of(name).any(|access| access.admin);
        let readable = links
            .access_of(name)
            .map(|access| crate::types::KeyRange::prefix(access.prefix.clone()))
            .collect();
        let command = RemoteCommand { client: name.into(), is_of_admin, readable, request };
        Ok(Effect::Command { conn, command: Some(Box::new(command)) })
    }

    /// Sends the reply of the driver, unless the client has left.
    pub(in crate::engine) fn reply(&mut self, conn: ConnId, reply: Bytes, server: &mut Server<'_>) {
        if let Some(question) = self.0.get_mut(&conn).and_then(Option::take) {
            server.answer(conn, question, Ok(ClientReply::Chunk(reply)));
        }
    }

    /// Returns the effect that ends the commands of a client that has left, if it has sent any.
    pub(in crate::engine) fn forget(&mut self, conn: ConnId) -> Option<Effect> {
        self.0.remove(&conn).map(|_| Effect::Command { conn, command: None })
    }
}

//! Snapshots that a peer sends as a leader.

use arbitrary::{Result, Unstructured};
use bytes::Bytes;
use diskeyval_core::{
    ClusterId, Command, ConnId, EntryId, Incarnation, Index, Input, NodeId, Term,
};
use diskeyval_proto::inspect::forge;
use diskeyval_proto::inspect::state::State;

use super::driver::Driver;

/// Nodes compare their states at each multiple of this index.
const COMPARED_AT: u64 = 1024;

/// Sends a snapshot that is ahead of the engine, or not, in chunks, of which some may be missing or
/// wrong.
pub(super) fn hand_over(
    driver: &mut Driver,
    conn: ConnId,
    chance: &mut Unstructured<'_>,
) -> Result<()> {
    let (vitals, status) = (driver.engine().vitals(), driver.engine().status());
    let cluster = status.cluster_id.unwrap_or(ClusterId(1));
    // A new cluster that was forced from one node has far higher indexes, which cannot be reached
    // entry by entry.
    let ahead = u64::from(chance.int_in_range(0..=40u8)?);
    let last = match vitals.commit.0.min(COMPARED_AT) {
        early if ahead > 36 && early < 1000 => COMPARED_AT - ahead % 4,
        commit => commit + ahead,
    };
    // The engine is one of the members, so it can lead after that.
    let peer = |name| (NodeId::new(name).expect("a good name"), Incarnation(1));
    let lives = [(status.node_id, status.incarnation), peer("n2"), peer("n3")];
    let state = grown(State::founded_by(cluster, &lives), status.incarnation, last);
    let last = EntryId { index: Index(state.applied()), term: Term(1) };
    let mut bytes = state.snapshot(1 << 16).expect("it adds up").to_vec();
    if chance.ratio(1u8, 8u8)? {
        let at = chance.choose_index(bytes.len())?;
        bytes[at] ^= 1;
    }
    let (bytes, mut at) = (Bytes::from(bytes), 0);
    let term = Term(vitals.term.0.saturating_add(1));
    driver.give(Input::Received { conn, bytes: forge::heartbeat(term, 0) });
    while at < bytes.len() {
        let end = match chance.ratio(1u8, 2u8)? {
            true => bytes.len(),
            false => at + chance.int_in_range(1..=bytes.len() - at)?,
        };
        let piece =
            forge::piece(term, cluster, last, at as u64, end == bytes.len(), bytes.slice(at..end));
        if !chance.ratio(1u8, 16u8)? {
            driver.give(Input::Received { conn, bytes: piece });
        }
        at = end;
    }
    Ok(())
}

/// Writes to the state until it includes this many entries.
fn grown(mut state: State, life: Incarnation, last: u64) -> State {
    let session = state.open_session(life, 1).expect("it is a member");
    for seq in 1u64.. {
        if state.applied() >= last {
            break;
        }
        let key = Bytes::copy_from_slice(&seq.to_le_bytes());
        state.write(session, seq, seq, Command::Set { key, value: Bytes::from_static(b"v") });
    }
    state
}

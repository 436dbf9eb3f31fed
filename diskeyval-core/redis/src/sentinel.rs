//! `SENTINEL`: each node names itself as the master while it reaches a majority. Libraries that are given all nodes as sentinels
//! then go on with another one when theirs fails.

use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::Address;

use super::command::unknown_subcommand;
use super::common::Common;
use super::reply::Reply;
use super::session::Session;
use super::transaction::Failure;

/// The name that the examples of libraries have. It is listed beside that of the cluster.
const USUAL_NAME: &str = "mymaster";

/// Answers after a majority has confirmed a read.
pub(super) fn serving(session: &Session, common: &mut Common, words: &[Bytes]) -> Result<Reply, Failure> {
    common.is_sentinel = true;
    let settings = &common.settings;
    let own = settings.advertise.clone().or_else(|| session.local.parse().ok());
    let own = own.ok_or("ERR this node does not know its address: set `advertise` for its Redis port")?;
    let others: Vec<&Address> = settings.sentinels.iter().filter(|other| **other != own).collect();
    let describe = |name: &[u8], address: &Address, role: &'static str| {
        let pairs: [(&str, Bytes); 8] = [
            ("name", Bytes::copy_from_slice(name)),
            ("ip", address.host().to_string().into()),
            ("port", address.port().to_string().into()),
            ("runid", address.to_string().into()),
            ("flags", role.into()),
            ("role-reported", role.into()),
            ("num-slaves", "0".into()),
            ("num-other-sentinels", others.len().to_string().into()),
        ];
        Reply::Map(pairs.map(|(key, value)| (Reply::bulk(key), Reply::Bulk(value))).into())
    };
    Ok(match (&words[1].to_ascii_lowercase()[..], &words[2..]) {
        (b"get-master-addr-by-name", [_]) => {
            Reply::Array(vec![Reply::bulk(own.host().to_string()), Reply::bulk(own.port().to_string())])
        }
        (b"master", [name]) => describe(name, &own, "master"),
        (b"masters", []) => Reply::Array(
            [&settings.cluster, USUAL_NAME].map(|name| describe(name.as_bytes(), &own, "master")).into(),
        ),
        (b"sentinels", [_]) => Reply::Array(
            others.iter().map(|other| describe(other.to_string().as_bytes(), other, "sentinel")).collect(),
        ),
        (b"replicas" | b"slaves", [_]) => Reply::Array(Vec::new()),
        _ => return Err(unknown_subcommand(words, "SENTINEL")),
    })
}

/// Returns the reply of a node without a majority, if that is no error.
pub(super) fn not_serving(words: &[Bytes]) -> Option<Reply> {
    let what = words.get(1).filter(|_| words[0].eq_ignore_ascii_case(b"sentinel"))?;
    match &what.to_ascii_lowercase()[..] {
        b"get-master-addr-by-name" => Some(Reply::NullArray),
        b"masters" => Some(Reply::Array(Vec::new())),
        _ => None,
    }
}

//! Encodes values as bytes, for datagrams and for the files of a disk.
//!
//! The encoding is not JSON, since messages and disks may contain maps whose keys are not strings.
//! It is not self-describing, so each message carries a digest of its types, and a node never
//! misreads a message from a build with other types.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::world::{Model, Msg, Sort};

/// Encodes a value.
pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(value).expect("messages and disks are plain values")
}

/// Decodes the value with which the bytes begin; `None` if they are invalid or incomplete.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    decode_with_rest(bytes).map(|(value, _rest)| value)
}

/// Like [`decode`], and also returns the bytes after the value. A later release appends its new
/// fields there, so that an earlier one ignores them.
pub(super) fn decode_with_rest<T: DeserializeOwned>(bytes: &[u8]) -> Option<(T, &[u8])> {
    postcard::take_from_bytes(bytes).ok()
}

/// Encodes a message with the digest of its types.
pub(super) fn encode_msg(model: &dyn Model, msg: Msg) -> Vec<u8> {
    let types = model.msg_types(msg).to_le_bytes();
    [&types[..], &model.write(Sort::Msg, msg.0)[..]].concat()
}

/// Decodes a message; `None` if it has other types here.
pub(super) fn decode_msg(model: &dyn Model, bytes: &[u8]) -> Option<Msg> {
    let (types, bytes) = bytes.split_first_chunk()?;
    let msg = Msg(model.read(Sort::Msg, bytes)?);
    (model.msg_types(msg) == u64::from_le_bytes(*types)).then_some(msg)
}

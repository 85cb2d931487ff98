//! Serialization of messages and disks, for the runtime's sockets and files.

use std::any::Any;

use seedbed_engine::machines::{Codec, Codecs, Erased, downcast};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::protocol::Value;

use super::schema;

/// The codecs of a protocol with these messages and this disk.
pub(super) fn codecs<Msg, Disk>() -> Codecs
where
    Msg: Value + Serialize + DeserializeOwned,
    Disk: Value + Serialize + DeserializeOwned,
{
    let msg_types = |msg: &dyn Any| schema::digest(downcast::<Msg>(msg));
    let disk_types = |disk: &dyn Any| schema::types(downcast::<Disk>(disk));
    Codecs {
        msg: Codec { write: write::<Msg>, read: read::<Msg>, types: msg_types },
        disk: Codec { write: write::<Disk>, read: read::<Disk>, types: disk_types },
    }
}

fn write<T: Any + Serialize>(value: &dyn Any) -> Vec<u8> {
    postcard::to_vec(downcast::<T>(value)).expect("messages and disks are plain values")
}

fn read<T: Value + DeserializeOwned>(bytes: &[u8]) -> Option<Box<dyn Erased>> {
    Some(Box::new(postcard::from_bytes::<T>(bytes).ok()?))
}

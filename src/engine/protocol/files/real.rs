//! The interface to the real files of a deployed node.

use std::any::Any;
use std::fmt::Debug;
use std::panic::{RefUnwindSafe, UnwindSafe};

use super::{Corrupt, FileError, Operation};

/// A directory of a real file system, whose records are bytes.
#[doc(hidden)]
pub trait RealFiles: Debug + Send + Sync + RefUnwindSafe + UnwindSafe {
    /// The names of the files, in ascending order.
    fn list(&self) -> Vec<String>;
    fn read(&self, name: &str) -> Result<Vec<Result<Vec<u8>, Corrupt>>, FileError>;
    fn perform(&self, operation: Operation<'_, Vec<u8>>) -> Result<(), FileError>;
}

/// Converts the records of a protocol to bytes and back.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct RecordCodec {
    pub encode: fn(&dyn Any) -> Vec<u8>,
    /// Returns `None` if the bytes are those of a record with other types.
    pub decode: fn(&[u8]) -> Option<Box<dyn Any>>,
}

impl RecordCodec {
    pub(crate) fn encode(self, record: &dyn Any) -> Vec<u8> {
        (self.encode)(record)
    }

    /// Reads and decodes a file.
    pub(crate) fn read<R: Any>(
        self,
        files: &dyn RealFiles,
        name: &str,
    ) -> Result<Vec<Result<R, Corrupt>>, FileError> {
        let decode = |bytes: Vec<u8>| {
            let record = (self.decode)(&bytes).and_then(|record| record.downcast().ok());
            *record.expect("the runtime has checked the types of all records before the boot")
        };
        Ok(files.read(name)?.into_iter().map(|record| record.map(decode)).collect())
    }
}

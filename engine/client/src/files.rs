//! Reads the files that a connection string names. A role that may create a foreign server chooses these paths.

use crate::{ClientError, ClientResult};

pub(crate) fn unusable(path: &str, why: impl std::fmt::Display) -> ClientError {
    ClientError::Connect(format!("cannot use the file \"{path}\": {why}"))
}

/// Reads a regular file within the limit of [`sextant_node::small_file`].
pub(crate) fn read(path: &str) -> ClientResult<Vec<u8>> {
    sextant_node::small_file::read(path.as_ref()).map_err(|error| unusable(path, error))
}

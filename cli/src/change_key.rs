//! `sextant segment change-key`: rotates the key of an encrypted data folder. Only the data keys are rewrapped; the data is not
//! rewritten.

use std::path::PathBuf;

use clap::Args;
use sextant_node::encryption::{DataKey, KeyError, KeySource};

use crate::folder_owner::KeepOwner;

/// Change the key of an encrypted data folder. Only one small file is rewritten; the node may keep running
#[derive(Debug, Args)]
pub(crate) struct ChangeKey {
    /// The storage node's data folder
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    #[command(flatten)]
    keys: Keys,
}

/// Options that specify the current key and its replacement.
#[derive(Debug, Args)]
pub(crate) struct Keys {
    /// File with the current key
    #[arg(
        long,
        value_name = "FILE",
        required_unless_present = "key_command",
        conflicts_with = "key_command"
    )]
    key_file: Option<PathBuf>,
    /// Command that prints the current key
    #[arg(long, value_name = "COMMAND")]
    key_command: Option<String>,
    /// File with the new key
    #[arg(
        long,
        value_name = "FILE",
        required_unless_present = "new_key_command",
        conflicts_with = "new_key_command"
    )]
    new_key_file: Option<PathBuf>,
    /// Command that prints the new key
    #[arg(long, value_name = "COMMAND")]
    new_key_command: Option<String>,
}

impl Keys {
    /// Returns the sources of the current key and the new key.
    pub(crate) fn sources(&self) -> [KeySource; 2] {
        [source(&self.key_file, &self.key_command), source(&self.new_key_file, &self.new_key_command)]
    }
}

/// Runs `sextant segment change-key`.
pub(crate) async fn run(change: ChangeKey) -> Result<(), KeyError> {
    let [old, new] = change.keys.sources();
    let (old, new) = (old.read().await?, new.read().await?);
    let _owner = KeepOwner::of(&change.data);
    DataKey::load(&change.data, &old)?.save(&change.data, &new)?;
    println!(
        "{} is protected by the new key. Set it in the node's configuration before the node's next start, and keep the old key as long as \
         you keep earlier copies of the folder",
        change.data.display()
    );
    Ok(())
}

/// Returns the specified key source. clap guarantees that exactly one is set.
fn source(file: &Option<PathBuf>, command: &Option<String>) -> KeySource {
    match command {
        Some(command) => KeySource::Command(command.clone()),
        None => KeySource::File(file.clone().unwrap_or_default()),
    }
}

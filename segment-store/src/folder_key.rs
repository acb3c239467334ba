//! Determines whether a data folder is encrypted and loads its keys. Encryption can be enabled only before the folder holds any
//! data.

use std::io;
use std::path::Path;

use sextant_node::encryption::{self, DataKey, KeyError};

use crate::{NodeError, SegmentConfig};

/// Extensions of files that hold data: log, pages, checkpoints.
const DATA: [&str; 3] = ["sxl", "sxp", "sxc"];

/// Returns the data folder's keys, or `None` if it is not encrypted. If a master key is configured and the folder has no data yet,
/// keys are generated.
pub(crate) async fn open(config: &SegmentConfig) -> Result<Option<DataKey>, NodeError> {
    let source = config.encryption_key()?;
    let holds_data =
        holds_data(&config.data).map_err(|source| KeyError::Io { path: config.data.clone(), source })?;
    let key = encryption::open_folder(&config.data, source.as_ref(), !holds_data).await?;
    if key.is_some() {
        tracing::info!(data = %config.data.display(), "the data folder is encrypted");
    }
    Ok(key)
}

fn holds_data(dir: &Path) -> io::Result<bool> {
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| DATA.iter().any(|data| extension == *data)) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::*;
    use crate::disk::{self, EncryptedDisk, FlushMethod};
    use crate::host::TokioHost;
    use crate::node::Node;
    use crate::testing::{IDENTITY, SEGMENT, Writer, append, block_on, create, options, submit};

    /// Opens a node on the folder as `run` does, and appends one batch.
    async fn use_folder(config: &SegmentConfig, writer: &mut Writer) -> Result<(), NodeError> {
        let key = open(config).await?;
        let mut disk = disk::open(&config.data).expect("a folder");
        if let Some(key) = &key {
            disk = EncryptedDisk::new(disk, key).expect("a cipher");
        }
        let node =
            Node::open(disk, Rc::new(TokioHost::new()), FlushMethod::DsyncWrite, IDENTITY, options()).await?;
        let last = writer.last;
        submit(&node, vec![create(1)]).await?;
        submit(&node, vec![append(1, writer.batch(&[(1, 1)]))]).await?;
        assert_eq!(node.segments.borrow().segments()[&SEGMENT].segment.scl(), writer.last);
        assert!(writer.last > last);
        Ok(())
    }

    #[test]
    fn a_folder_opens_as_it_was_made_and_no_other_way() {
        block_on(async {
            let root = tempfile::tempdir().expect("a folder");
            let key = root.path().join("key");
            std::fs::write(&key, "5".repeat(64)).expect("written");
            for is_encrypted in [false, true] {
                let data = root.path().join(is_encrypted.to_string());
                std::fs::create_dir(&data).expect("made");
                let nowhere = "127.0.0.1:1".parse().expect("an address");
                let plain = SegmentConfig::new(data, nowhere, nowhere, sextant_redo::AzId(0), vec![nowhere]);
                let hidden = SegmentConfig { encryption_key_file: Some(key.clone()), ..plain.clone() };
                let (right, wrong) = if is_encrypted { (hidden, plain) } else { (plain, hidden) };
                let mut writer = Writer::new(1);
                use_folder(&right, &mut writer).await.expect("new");
                let refused = use_folder(&wrong, &mut writer).await.expect_err("made another way");
                assert!(
                    matches!(refused, NodeError::Key(KeyError::Missing { .. } | KeyError::Plain { .. })),
                    "{refused}"
                );
                use_folder(&right, &mut writer).await.expect("nothing was changed");
            }
        });
    }
}

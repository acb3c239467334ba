//! Compresses the large batches of the log stream, once for all replicas that keep up with the writer.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use sextant_redo::compression::{COMPRESS_BYTES_MIN, compress};
use sextant_resources::sync::Mutex;

/// The number of batches whose compressed form is remembered.
const RECENT_BATCHES: usize = 16;

type Compressed = Arc<OnceLock<Option<Bytes>>>;

/// The batches that were sent last, with their compressed forms.
#[derive(Default)]
pub(super) struct BatchCompressor(Mutex<VecDeque<(Bytes, Compressed)>>);

impl BatchCompressor {
    /// Returns the compressed batch, or `None` if it is better sent as it is.
    pub(super) fn compress(&self, batch: &Bytes) -> Option<Bytes> {
        if batch.len() < COMPRESS_BYTES_MIN {
            return None;
        }
        self.entry(batch).get_or_init(|| compress(batch)).clone()
    }

    fn entry(&self, batch: &Bytes) -> Compressed {
        let mut recent = self.0.lock();
        // An entry keeps its batch in memory, so no other batch can have that address.
        if let Some((_, entry)) =
            recent.iter().find(|(known, _)| known.as_ptr_range() == batch.as_ptr_range())
        {
            return Arc::clone(entry);
        }
        let entry = Compressed::default();
        recent.push_front((batch.clone(), Arc::clone(&entry)));
        recent.truncate(RECENT_BATCHES);
        entry
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use sextant_redo::frame;
    use sextant_volume::follow::ToReplica;

    use super::*;

    #[test]
    fn a_batch_is_compressed_once_and_arrives_unchanged() {
        let compressor = BatchCompressor::default();
        for byte in 0..2 * RECENT_BATCHES as u8 {
            let batch = Bytes::from(vec![byte; COMPRESS_BYTES_MIN]);
            let compressed = compressor.compress(&batch).unwrap();
            assert_eq!(compressor.compress(&batch).unwrap().as_ptr(), compressed.as_ptr());
            let mut out = Vec::new();
            ToReplica::encode_compressed_batch(&compressed, &mut out);
            let frame = frame::decode(&mut BytesMut::from(&out[..])).unwrap().unwrap();
            assert_eq!(ToReplica::decode(&frame).unwrap(), Some(ToReplica::Batch(batch)));
        }
    }
}

//! Follows the frames in one direction of a connection, to find the page images in them.
//!
//! A frame's checksum does not cover its page images (see [`sextant_redo::frame`]). The receiver detects a flipped bit there by the
//! page's own checksum, reads the page again and keeps the connection.

use std::ops::Range;

use sextant_redo::frame::{FRAME_HEADER_SIZE, FRAME_MAGIC};
use sextant_redo::page::PAGE_SIZE;

/// The position in a stream of frames.
#[derive(Debug, Default)]
pub(super) struct FrameTracker {
    /// The part of the next header that has arrived.
    header: Vec<u8>,
    /// The remaining bytes of the current payload before its page images.
    head_left: usize,
    /// The remaining bytes of the current payload's page images.
    pages_left: usize,
    /// Whether the stream does not consist of frames. Such a stream has no page images.
    unframed: bool,
}

impl FrameTracker {
    /// Consumes the stream's next bytes, as the sender wrote them, and returns the ranges that belong to page images.
    pub(super) fn page_ranges(&mut self, bytes: &[u8]) -> Vec<Range<usize>> {
        let (mut ranges, mut at) = (Vec::new(), 0);
        while at < bytes.len() && !self.unframed {
            let available = bytes.len() - at;
            if self.head_left > 0 {
                let taken = self.head_left.min(available);
                self.head_left -= taken;
                at += taken;
            } else if self.pages_left > 0 {
                let taken = self.pages_left.min(available);
                self.pages_left -= taken;
                ranges.push(at..at + taken);
                at += taken;
            } else {
                let taken = (FRAME_HEADER_SIZE - self.header.len()).min(available);
                self.header.extend_from_slice(&bytes[at..at + taken]);
                at += taken;
                if self.header.len() == FRAME_HEADER_SIZE {
                    self.begin_payload();
                }
            }
        }
        ranges
    }

    fn begin_payload(&mut self) {
        let header = std::mem::take(&mut self.header);
        let payload = u32::from_le_bytes([header[4], header[5], header[6], header[7]]) as usize;
        self.pages_left = usize::from(header[11]) * PAGE_SIZE;
        self.head_left = payload.saturating_sub(self.pages_left);
        self.unframed = header[..4] != FRAME_MAGIC || payload < self.pages_left;
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::frame::{header, header_for_pages};

    use super::*;

    #[test]
    fn only_page_images_are_reported_however_the_stream_is_split() {
        let parts: [(&[u8], bool); 7] = [
            (&header(1, 1, &[b"plain"]), false),
            (b"plain", false),
            (&header_for_pages(2, 2, b"head", 2), false),
            (b"head", false),
            (&[7; 2 * PAGE_SIZE], true),
            (&header(3, 3, &[]), false),
            (&header(3, 4, &[]), false),
        ];
        let stream: Vec<u8> = parts.iter().flat_map(|(bytes, _)| bytes.iter().copied()).collect();
        let expected: Vec<bool> = parts.iter().flat_map(|(bytes, page)| vec![*page; bytes.len()]).collect();
        for size in [1, 5, FRAME_HEADER_SIZE, 1000, stream.len()] {
            let (mut tracker, mut found) = (FrameTracker::default(), Vec::new());
            for chunk in stream.chunks(size) {
                let ranges = tracker.page_ranges(chunk);
                found.extend((0..chunk.len()).map(|at| ranges.iter().any(|range| range.contains(&at))));
            }
            assert!(found == expected, "chunks of {size} bytes");
        }
    }

    #[test]
    fn another_protocol_has_no_page_images() {
        assert!(FrameTracker::default().page_ranges(&[1; 4 * PAGE_SIZE]).is_empty());
    }
}

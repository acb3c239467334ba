//! Tests that two histories of a volume stay apart in the archive.

use sextant_meta::MetaError;

use super::*;

fn start(copies: &Copies, writer: ArchiveWriter) {
    let node = &copies.nodes[0];
    let worker = ArchiveWorker::start_on_node_thread(&*node.context.host, Rc::new(writer));
    Archiver::start(node, worker, Options::holding(1 << 30));
}

#[test]
fn no_log_is_archived_until_the_metadata_says_whether_its_opening_needs_a_record() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.reopen().await;
        copies.write(10).await;
        let lookups = Cell::new(0);
        let writer = archive_writer_of(&copies.archive).with_describer(Box::new(move |_| {
            let answer = match lookups.replace(lookups.get() + 1) {
                0..20 => Err(MetaError::Unavailable { reason: "no leader".to_owned() }),
                _ => Ok(Some(description().into())),
            };
            Box::pin(std::future::ready(answer))
        }));
        start(&copies, writer);
        copies.until_object("/list-").await;
        assert!(copies.archive.names().iter().any(|name| name.contains("/opening-")));
    });
}

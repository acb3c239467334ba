//! A minimal stand-in for a storage node. It receives frames, writes queued batches in groups, and replies. It has no index and
//! builds no pages.
//!
//! The senders, network and device cost as much as they do with a real node, so the relay's fraction of fio's throughput is the
//! upper bound for any node on this machine. With few CPUs, that fraction is below 1.

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;

use bytes::Bytes;
use sextant_node::net::FrameReader;
use sextant_redo::frame::{self, Frame};
use sextant_redo::wire::{Append, Reply, Request, SegmentError};
use sextant_redo::{BatchHeader, ClusterId, NodeId, PAGE_SIZE, PageId};
use sextant_segment_store::disk::{self, AlignedBuf, Disk, FileId, FlushMethod, SlabAllocator};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::{Notify, oneshot};
use tokio::task::LocalSet;

use super::client::Client;
use crate::BenchError;

/// A dummy ID: the relay does not check the identity in `Hello`.
const CLUSTER: ClusterId = ClusterId(0);
const NODE: NodeId = NodeId(0);
/// Maximum size of a group write in bytes, about the same as a real node's.
const GROUP: usize = 1 << 20;

/// A handle to the relay's thread. Dropping it stops the relay.
#[derive(Debug)]
pub(super) struct Relay {
    addr: SocketAddr,
    written: Arc<AtomicU64>,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<io::Result<()>>>,
}

impl Relay {
    /// Starts a relay that writes to a file of `bytes` in `folder`, using the node's flush method.
    pub(super) fn start(folder: &Path, bytes: u64, flush: &str) -> Result<Relay, BenchError> {
        let flush = if flush == FlushMethod::DsyncWrite.name() {
            FlushMethod::DsyncWrite
        } else {
            FlushMethod::LinkedFdatasync
        };
        let start = || -> io::Result<Relay> {
            let folder = folder.join("relay");
            std::fs::create_dir(&folder)?;
            let listener = std::net::TcpListener::bind(("127.0.0.1", 0))?;
            listener.set_nonblocking(true)?;
            let (addr, written) = (listener.local_addr()?, Arc::<AtomicU64>::default());
            let (stop, stopped) = oneshot::channel();
            let counted = written.clone();
            let thread = std::thread::spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
                let tasks = LocalSet::new();
                tasks.block_on(&runtime, async {
                    let disk = disk::open(&folder)?;
                    let file = disk.create("relay.dat", bytes).await?;
                    let (queue, came) = (RefCell::default(), Notify::new());
                    let core = Rc::new(Core { disk, file, bytes, flush, written: counted, queue, came });
                    tokio::select! {
                        failed = core.write() => failed,
                        failed = serve(core.clone(), TcpListener::from_std(listener)?) => failed,
                        _ = stopped => Ok(()),
                    }
                })
            });
            Ok(Relay { addr, written, stop: Some(stop), thread: Some(thread) })
        };
        start().map_err(BenchError::io("cannot start the relay"))
    }

    /// Opens a connection to the relay.
    pub(super) fn client(&self) -> Result<Client, BenchError> {
        Client::connect(self.addr, CLUSTER, NODE)
    }

    /// Returns the number of bytes written so far.
    pub(super) fn written_bytes(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        drop(self.stop.take());
        // Ignore the thread's result: if the relay failed, the senders have already seen an error.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

struct Core {
    disk: Rc<dyn Disk>,
    file: FileId,
    bytes: u64,
    flush: FlushMethod,
    written: Arc<AtomicU64>,
    queue: RefCell<Vec<Queued>>,
    came: Notify,
}

/// A batch waiting to be written, with the reply to send afterwards.
struct Queued {
    batch: Bytes,
    answers: Rc<Answers>,
    request: u64,
    reply: Reply,
}

/// A connection's outgoing replies. Those queued in one event loop iteration are sent together.
#[derive(Default)]
struct Answers {
    frames: RefCell<Vec<u8>>,
    some: Notify,
}

impl Answers {
    fn put(&self, request: u64, reply: &Reply) {
        frame::encode(&mut self.frames.borrow_mut(), reply.kind(), request, &reply.payload());
        self.some.notify_one();
    }

    async fn send(&self, mut stream: OwnedWriteHalf) -> io::Result<()> {
        loop {
            self.some.notified().await;
            let frames = self.frames.take();
            stream.write_all(&frames).await?;
        }
    }
}

impl Core {
    /// Writes groups of batches sequentially, wrapping around at the end of the file.
    async fn write(&self) -> io::Result<()> {
        let (mut memory, mut at) = (SlabAllocator::default(), 0);
        loop {
            let group = self.take_group();
            if group.is_empty() {
                self.came.notified().await;
                continue;
            }
            let bytes = group.iter().map(|queued| queued.batch.len()).sum();
            let (mut buffer, mut filled) = (memory.allocate(bytes), 0);
            for queued in &group {
                buffer[filled..filled + queued.batch.len()].copy_from_slice(&queued.batch);
                filled += queued.batch.len();
            }
            buffer[filled..].fill(0);
            let len = buffer.len() as u64;
            at = if at + len > self.bytes { 0 } else { at };
            self.disk.append(self.file, at, buffer, self.flush).await.0?;
            at += len;
            self.written.fetch_add(len, Ordering::Relaxed);
            group.iter().for_each(|queued| queued.answers.put(queued.request, &queued.reply));
        }
    }

    fn take_group(&self) -> Vec<Queued> {
        let mut queue = self.queue.borrow_mut();
        let mut bytes = 0;
        let fits = queue.iter().take_while(|queued| {
            bytes += queued.batch.len();
            bytes <= GROUP
        });
        let n = fits.count();
        queue.drain(..n).collect()
    }

    async fn read_page(&self, page: PageId) -> io::Result<Reply> {
        let offset = page.0 * PAGE_SIZE as u64 % self.bytes;
        let (read, page) = self.disk.read(self.file, offset, AlignedBuf::for_overwrite(PAGE_SIZE)).await;
        read.map(|()| Reply::Page { image: Bytes::from_owner(page) })
    }
}

async fn serve(core: Rc<Core>, listener: TcpListener) -> io::Result<()> {
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let core = core.clone();
        tokio::task::spawn_local(async move {
            let (read, write) = stream.into_split();
            let answers = Rc::<Answers>::default();
            // Both futures end when the connection closes.
            tokio::select! {
                ended = requests(&core, read, &answers) => ended,
                ended = answers.send(write) => ended,
            }
        });
    }
}

async fn requests(core: &Rc<Core>, stream: OwnedReadHalf, answers: &Rc<Answers>) -> io::Result<()> {
    let mut frames = FrameReader::new(stream);
    while let Some(Frame { kind, request, payload, .. }) = frames.next().await.map_err(io::Error::other)? {
        take(core, answers, request, Request::decode(kind, &payload).map_err(io::Error::other)?)?;
    }
    Ok(())
}

fn take(core: &Rc<Core>, answers: &Rc<Answers>, request: u64, what: Request) -> io::Result<()> {
    match what {
        Request::Append(Append { segment, batch, .. }) => {
            let scl = BatchHeader::decode(&batch).map_err(io::Error::other)?.last;
            let reply = Reply::Appended { segment, scl };
            core.queue.borrow_mut().push(Queued { batch, answers: answers.clone(), request, reply });
            core.came.notify_one();
        }
        Request::ReadPage { page, .. } => {
            let (core, answers) = (core.clone(), answers.clone());
            tokio::task::spawn_local(async move {
                let stopping =
                    |error: io::Error| Reply::Error(SegmentError::Stopping { what: error.to_string() });
                answers.put(request, &core.read_page(page).await.unwrap_or_else(stopping));
            });
        }
        _ => answers.put(request, &Reply::Hello { cluster: CLUSTER, node: NODE }),
    }
    Ok(())
}

//! Runs the command through TCP proxies that count its statements, so that a test can act between any two of them.

use std::io::{self, Read, Seek, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::ExitStatus;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, Scope};

use sextant_testkit::wait;

use super::writers::Pace;
use crate::harness::Migration;

const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

pub(super) struct Outcome {
    pub(super) status: ExitStatus,
    pub(super) printed: String,
    pub(super) statements: usize,
    /// The start of the statement at which the action ran, unless the command ended earlier.
    pub(super) reached: Option<String>,
}

/// Runs a step, and calls `action` with its process ID when it has sent its `nth` statement. The server gets that statement afterward,
/// so it runs even if the action has killed the command.
pub(super) fn run(
    migration: &Migration,
    step: &str,
    pace: &Pace,
    nth: usize,
    action: impl Fn(u32) + Sync,
) -> Outcome {
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").expect("a free port"));
    let ports = listeners.each_ref().map(|listener| listener.local_addr().expect("an address").port());
    let mut proxied = migration.clone();
    [proxied.from.port, proxied.to.port] = ports;
    let mut command = proxied.command(step);
    // The subscriptions outlive the proxies.
    if step.starts_with("start") {
        command.args(["--source-url", &migration.from.url()]);
    } else if step.contains("--way-back") {
        command.args(["--target-url", &migration.to.url()]);
    }
    let mut log = tempfile::tempfile().expect("a temporary file");
    let handle = || log.try_clone().expect("a second handle");
    let mut child = command.stdout(handle()).stderr(handle()).spawn().expect("sextant starts");
    let (pid, sent, is_over) = (child.id(), Mutex::new(Vec::<String>::new()), AtomicBool::new(false));
    let on_statement = |text: &[u8]| {
        pace.count_statement();
        let mut sent = sent.lock().expect("no panic");
        sent.push(String::from_utf8_lossy(text).chars().filter(|c| !c.is_control()).take(70).collect());
        if sent.len() == nth {
            action(pid);
        }
    };
    let status = thread::scope(|scope| {
        for (listener, port) in listeners.iter().zip([migration.from.port, migration.to.port]) {
            let (is_over, on_statement) = (&is_over, &on_statement);
            scope.spawn(move || {
                for client in listener.incoming().flatten().take_while(|_| !is_over.load(Ordering::SeqCst)) {
                    relay(scope, client, port, on_statement).expect("the server accepts connections");
                }
            });
        }
        let status = scope.spawn(|| wait(&mut child)).join();
        is_over.store(true, Ordering::SeqCst);
        ports.into_iter().for_each(|port| drop(TcpStream::connect(("127.0.0.1", port))));
        status
    });
    let sent = sent.into_inner().expect("no panic");
    let last = &sent[sent.len().saturating_sub(8)..];
    let status = status.unwrap_or_else(|_| panic!("{step} hangs after {} statements: {last:#?}", sent.len()));
    let mut printed = String::new();
    log.rewind().and_then(|()| log.read_to_string(&mut printed)).expect("the output is text");
    Outcome { status, printed, statements: sent.len(), reached: sent.get(nth - 1).cloned() }
}

fn relay<'scope>(
    scope: &'scope Scope<'scope, '_>,
    client: TcpStream,
    port: u16,
    on_statement: &'scope (impl Fn(&[u8]) + Sync),
) -> io::Result<()> {
    let server = TcpStream::connect(("127.0.0.1", port))?;
    client.set_nodelay(true).and(server.set_nodelay(true))?;
    let (mut from_server, mut to_client) = (server.try_clone()?, client.try_clone()?);
    scope.spawn(move || {
        let _ = io::copy(&mut from_server, &mut to_client);
        let _ = to_client.shutdown(Shutdown::Both);
    });
    scope.spawn(move || {
        let _ = forward(&client, &server, on_statement);
        let _ = server.shutdown(Shutdown::Both);
    });
    Ok(())
}

/// Forwards a client's messages until it disconnects. The repetitions of a poll do not count.
fn forward(mut client: &TcpStream, mut server: &TcpStream, on_statement: &impl Fn(&[u8])) -> io::Result<()> {
    let mut startup = read_message(client, 0)?;
    if startup == SSL_REQUEST {
        client.write_all(b"N")?;
        startup = read_message(client, 0)?;
    }
    server.write_all(&startup)?;
    let mut previous = Vec::new();
    loop {
        let message = read_message(client, 1)?;
        if message[0] == b'Q' && message != previous {
            on_statement(&message[5..]);
        }
        server.write_all(&message)?;
        previous = message;
    }
}

/// Reads a message whose length follows a tag of `tag_bytes`.
fn read_message(mut stream: &TcpStream, tag_bytes: usize) -> io::Result<Vec<u8>> {
    let mut message = vec![0; tag_bytes + 4];
    stream.read_exact(&mut message)?;
    let length = u32::from_be_bytes(*message.last_chunk().expect("four bytes"));
    message.resize(tag_bytes + length as usize, 0);
    stream.read_exact(&mut message[tag_bytes + 4..]).map(|()| message)
}

//! The master key, which the operator supplies and which protects the keys of data folders. It comes from a
//! file, or from a command that queries a key management service.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::io::AsyncReadExt;
use tokio::process::Command;
use zeroize::Zeroizing;

use super::KeyError;

/// The size of a master key, in bytes.
pub const KEY_BYTES: usize = 32;
/// The timeout for a key command.
const COMMAND_TIME: Duration = Duration::from_secs(30);
/// The maximum number of bytes read from a key file or command.
const TEXT_BYTES_MAX: u64 = 4096;

/// The operator's master key, which wraps the data keys.
pub struct MasterKey(Zeroizing<[u8; KEY_BYTES]>);

impl std::fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("MasterKey")
    }
}

/// The source of the master key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeySource {
    /// A file that contains the key.
    File(PathBuf),
    /// A shell command that prints the key.
    Command(String),
}

impl KeySource {
    /// Reads the key. A command times out after 30 seconds.
    pub async fn read(&self) -> Result<MasterKey, KeyError> {
        self.read_within(COMMAND_TIME).await
    }

    /// Reads several keys, one per line.
    pub async fn read_all(&self) -> Result<Vec<MasterKey>, KeyError> {
        let (text, origin) = self.text(COMMAND_TIME).await?;
        let lines = text.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty());
        let keys = lines.map(|line| MasterKey::parse(line, &origin)).collect::<Result<Vec<_>, _>>()?;
        if keys.is_empty() { Err(KeyError::Malformed { origin }) } else { Ok(keys) }
    }

    async fn read_within(&self, max_wait: Duration) -> Result<MasterKey, KeyError> {
        let (text, origin) = self.text(max_wait).await?;
        MasterKey::parse(&text, &origin)
    }

    /// Returns the source's raw content, and a description of the source for error messages.
    async fn text(&self, max_wait: Duration) -> Result<(Zeroizing<Vec<u8>>, String), KeyError> {
        match self {
            KeySource::File(path) => Ok((read_file(path)?, path.display().to_string())),
            KeySource::Command(command) => {
                let output = output(command, max_wait).await.map_err(|what| KeyError::Command { what })?;
                Ok((output, "the output of the command for the encryption key".to_owned()))
            }
        }
    }
}

fn read_file(path: &Path) -> Result<Zeroizing<Vec<u8>>, KeyError> {
    use std::io::Read;
    let mut text = Zeroizing::new(Vec::with_capacity(TEXT_BYTES_MAX as usize));
    let read = std::fs::File::open(path).and_then(|file| file.take(TEXT_BYTES_MAX).read_to_end(&mut text));
    read.map_err(|source| KeyError::File { path: path.to_owned(), source })?;
    Ok(text)
}

/// Runs the command and returns its output. An error never includes that output.
async fn output(command: &str, max_wait: Duration) -> Result<Zeroizing<Vec<u8>>, String> {
    let mut shell = Command::new("sh");
    // Use a new process group, so that the shell's children can be killed with it.
    shell.args(["-c", command]).process_group(0).kill_on_drop(true);
    shell.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut running = shell.spawn().map_err(|error| format!("cannot be started: {error}"))?;
    let group = running.id();
    let mut text = Zeroizing::new(Vec::with_capacity(TEXT_BYTES_MAX as usize));
    let finished = async {
        if let Some(output) = running.stdout.take() {
            output.take(TEXT_BYTES_MAX).read_to_end(&mut text).await?;
        }
        running.wait().await
    };
    match tokio::time::timeout(max_wait, finished).await {
        Ok(Ok(status)) if status.success() => Ok(text),
        Ok(Ok(status)) => Err(format!("failed ({status})")),
        Ok(Err(error)) => Err(format!("failed: {error}")),
        Err(_) => {
            if let Some(group) = group.and_then(|id| libc::pid_t::try_from(id).ok()) {
                // SAFETY: the arguments are plain integers. The shell has not been reaped, so its ID has not been reused.
                unsafe { libc::killpg(group, libc::SIGKILL) };
            }
            Err(format!("has not ended after {} s", max_wait.as_secs()))
        }
    }
}

impl MasterKey {
    /// Parses a key in hexadecimal or base64, ignoring surrounding whitespace.
    fn parse(text: &[u8], origin: &str) -> Result<MasterKey, KeyError> {
        let text = text.trim_ascii();
        let mut key = Zeroizing::new([0; KEY_BYTES]);
        // The base64 decoder needs a buffer that is larger than the decoded key.
        let mut decoded = Zeroizing::new([0; KEY_BYTES + 3]);
        let is_key = match text.len() {
            64 => hex::decode_to_slice(text, &mut *key).is_ok(),
            44 => {
                let len = STANDARD.decode_slice(text, &mut *decoded);
                key.copy_from_slice(&decoded[..KEY_BYTES]);
                len == Ok(KEY_BYTES)
            }
            _ => false,
        };
        if is_key { Ok(MasterKey(key)) } else { Err(KeyError::Malformed { origin: origin.to_owned() }) }
    }

    /// Returns the raw key bytes, for wrapping other keys.
    #[must_use]
    pub fn bytes(&self) -> &[u8; KEY_BYTES] {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use sextant_testkit::{eventually, wait_until};

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(20);

    fn parse(text: &str) -> Result<MasterKey, KeyError> {
        MasterKey::parse(text.as_bytes(), "the test")
    }

    #[test]
    fn a_key_is_read_as_openssl_writes_it() {
        let hex = parse(&format!("  {}\n", "0A".repeat(32))).expect("64 digits");
        assert_eq!(*hex.bytes(), [10; 32]);
        let base64 = parse("CgoKCgoKCgoKCgoKCgoKCgoKCgoKCgoKCgoKCgoKCgo=\n").expect("32 bytes");
        assert_eq!(*base64.bytes(), [10; 32]);
        for bad in ["", "secret", &"0".repeat(63), &"x".repeat(64), &"A".repeat(44), &"0".repeat(32)] {
            let error = parse(bad).map(|_| ()).expect_err("no key").to_string();
            assert!(error.contains("the test") && (bad.is_empty() || !error.contains(bad)), "{error}");
        }
        assert_eq!(format!("{hex:?}"), "MasterKey");
    }

    #[tokio::test]
    async fn several_keys_stand_one_a_line() {
        let dir = tempfile::tempdir().expect("a folder");
        let read = async |text: String| {
            let path = dir.path().join("keys");
            std::fs::write(&path, text).expect("written");
            KeySource::File(path).read_all().await.map(|keys| keys.iter().map(|key| *key.bytes()).collect())
        };
        let (one, two) = ("01".repeat(32), "02".repeat(32));
        let keys: Vec<_> = read(format!("{one}\n\n  {two}\n")).await.expect("two keys");
        assert_eq!(keys, [[1; 32], [2; 32]]);
        for bad in [String::new(), format!("{one}\nsecret\n")] {
            let error = read(bad).await.expect_err("no key").to_string();
            assert!(error.contains("keys") && !error.contains("secret"), "{error}");
        }
    }

    #[tokio::test]
    async fn a_command_gives_the_key_in_time_or_is_ended() {
        let run =
            async |command: &str, max_wait| KeySource::Command(command.into()).read_within(max_wait).await;
        let key = run("printf '%064d' 0", TIMEOUT).await.expect("zeros");
        assert_eq!(*key.bytes(), [0; 32]);
        let error = run("echo top-secret; echo top-secret >&2; exit 3", TIMEOUT)
            .await
            .expect_err("it fails")
            .to_string();
        assert!(error.contains('3') && !error.contains("top-secret"), "{error}");
        let error = run("echo top-secret", TIMEOUT).await.expect_err("no key").to_string();
        assert!(!error.contains("top-secret"), "{error}");
        let root = tempfile::tempdir().expect("a folder");
        let file = root.path().join("pid");
        let slow = format!("sh -c 'echo $$ > {}; exec sleep 600' | cat", file.display());
        // On a busy machine the command can be killed before it has written the file.
        let pid: u32 = eventually("the command starts", async || {
            let error = run(&slow, Duration::from_millis(200)).await.expect_err("too slow").to_string();
            assert!(error.contains("has not ended"), "{error}");
            std::fs::read_to_string(&file).ok()?.trim().parse().ok()
        })
        .await;
        wait_until("what the shell started has ended with it", || {
            std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default().is_empty()
        });
    }
}

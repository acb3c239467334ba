//! Measures the CPU cost of encryption at rest for the I/O sizes that a storage node uses. Nothing is written to disk.

use std::time::{Duration, Instant};

use sextant_node::encryption::{BlockCipher, DataKey, FileTweak};

use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

/// I/O sizes: a page, a log group write with few clients, a log group write with many clients, and a chunk of a bulk copy.
const SIZES: [(usize, &str); 4] = [(8 << 10, "8k"), (64 << 10, "64k"), (256 << 10, "256k"), (1 << 20, "1m")];
const ROUNDS: usize = 9;
const WAYS: [CipherOperation; 2] = [encrypt, decrypt];

pub(crate) fn run(args: &BenchArgs) -> Result<ResultTable, BenchError> {
    let time = Duration::from_millis(if args.quick { 20 } else { 200 });
    let mut table = ResultTable::new("Encryption at rest: processor time of one thread");
    table.configuration.push("AES-256-XTS over blocks of 4 KiB; the median of nine rounds".to_owned());
    let failed = || BenchError::io("encryption does not work".to_owned());
    let mut cipher = DataKey::random().block_cipher().map_err(failed())?;
    let file = FileTweak::from_file_name("log-000001.sxl");
    for (len, name) in SIZES {
        let (plain, mut hidden) = (vec![0x5a; len], vec![0; len]);
        let mut seconds = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (way, seconds) in WAYS.into_iter().zip(&mut seconds) {
                seconds.push(
                    per_gib(time, len, || way(&mut cipher, file, &plain, &mut hidden)).map_err(failed())?,
                );
            }
        }
        let [encrypting, decrypting] = seconds.map(|mut all| {
            all.sort_by(f64::total_cmp);
            all[ROUNDS / 2]
        });
        table.row(format!("{name:>5}: {encrypting:.3} s to encrypt a GiB, {decrypting:.3} s to decrypt it"));
        table.figure(format!("encryption_{name}_write"), encrypting, "s/GiB");
        table.figure(format!("encryption_{name}_read"), decrypting, "s/GiB");
    }
    Ok(table)
}

type CipherOperation = fn(&mut BlockCipher, FileTweak, &[u8], &mut [u8]) -> std::io::Result<()>;

fn encrypt(
    cipher: &mut BlockCipher,
    file: FileTweak,
    plain: &[u8],
    hidden: &mut [u8],
) -> std::io::Result<()> {
    cipher.encrypt(file, 0, plain, hidden)
}

/// Decrypts in place, as reads do. The resulting bytes are irrelevant.
fn decrypt(cipher: &mut BlockCipher, file: FileTweak, _: &[u8], hidden: &mut [u8]) -> std::io::Result<()> {
    cipher.decrypt(file, 0, hidden)
}

/// Repeats `work` on `len` bytes for `time` and returns the seconds per GiB.
fn per_gib(
    time: Duration,
    len: usize,
    mut work: impl FnMut() -> std::io::Result<()>,
) -> std::io::Result<f64> {
    let (started, mut bytes) = (Instant::now(), 0usize);
    while started.elapsed() < time {
        work()?;
        bytes += len;
    }
    Ok(started.elapsed().as_secs_f64() * (1u64 << 30) as f64 / bytes as f64)
}

//! Block encryption with AES-256-XTS, the standard mode for disks. Ciphertext has the same length as plaintext and is tied to its
//! file and offset. Torn or damaged data corrupts only the 16-byte units that it touches, and the checksums inside the block
//! detect that.
//!
//! A sector that was never written is zeros on the device and reads as zeros, because files start zero-filled and parts of them
//! are deallocated. An attacker with the device learns which sectors are unwritten, but nothing about the contents: written zeros
//! are encrypted like any other data.
//!
//! The cipher is called through AWS-LC's C interface, because its safe Rust interface has no XTS.

use std::ffi::c_int;
use std::io;
use std::ptr::{NonNull, null, null_mut};

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_sys::{
    EVP_CIPHER, EVP_CIPHER_CTX, EVP_CIPHER_CTX_free, EVP_CIPHER_CTX_new, EVP_CipherInit_ex, EVP_CipherUpdate,
    EVP_aes_256_xts,
};

/// The size of an XTS data unit, in bytes.
pub const BLOCK_SIZE: usize = 4096;
/// The number of bytes that a device writes atomically.
const SECTOR: usize = 512;
const ZEROS: [u8; BLOCK_SIZE] = [0; BLOCK_SIZE];

/// The per-file part of the XTS tweak, which makes identical blocks encrypt differently in different files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileTweak([u8; 8]);

impl FileTweak {
    /// Derives the tweak from a file's name.
    #[must_use]
    pub fn from_file_name(name: &str) -> FileTweak {
        let hash = digest(&SHA256, name.as_bytes());
        let mut tweak = [0; 8];
        tweak.copy_from_slice(&hash.as_ref()[..8]);
        FileTweak(tweak)
    }

    fn at(self, block: u64) -> [u8; 16] {
        let mut tweak = [0; 16];
        tweak[..8].copy_from_slice(&self.0);
        tweak[8..].copy_from_slice(&block.to_le_bytes());
        tweak
    }
}

/// An AES-256-XTS cipher for file blocks.
#[derive(Debug)]
pub struct BlockCipher {
    encrypt: Context,
    decrypt: Context,
}

impl BlockCipher {
    /// Creates a cipher from the two XTS keys.
    pub fn new(keys: &[u8; 64]) -> io::Result<BlockCipher> {
        Ok(BlockCipher { encrypt: Context::new(keys, true)?, decrypt: Context::new(keys, false)? })
    }

    /// Encrypts whole blocks destined for `offset` of the file into `into`, which must have the same length.
    pub fn encrypt(&mut self, file: FileTweak, offset: u64, plain: &[u8], into: &mut [u8]) -> io::Result<()> {
        assert_eq!(
            (plain.len(), plain.len() % BLOCK_SIZE, offset % BLOCK_SIZE as u64),
            (into.len(), 0, 0),
            "whole blocks"
        );
        for (number, (from, to)) in
            (offset / BLOCK_SIZE as u64..).zip(plain.chunks(BLOCK_SIZE).zip(into.chunks_mut(BLOCK_SIZE)))
        {
            self.encrypt.run(&file.at(number), Some(from), to)?;
        }
        Ok(())
    }

    /// Decrypts whole blocks that were read at `offset` of the file.
    pub fn decrypt(&mut self, file: FileTweak, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        assert_eq!((bytes.len() % BLOCK_SIZE, offset % BLOCK_SIZE as u64), (0, 0), "whole blocks");
        for (number, block) in (offset / BLOCK_SIZE as u64..).zip(bytes.chunks_mut(BLOCK_SIZE)) {
            let unwritten = unwritten(block);
            if unwritten == u8::MAX {
                continue;
            }
            self.decrypt.run(&file.at(number), None, block)?;
            if unwritten != 0 {
                let sectors = block.chunks_mut(SECTOR).enumerate();
                sectors.filter(|(n, _)| unwritten >> n & 1 == 1).for_each(|(_, sector)| sector.fill(0));
            }
        }
        Ok(())
    }
}

/// Returns a bit mask of the block's sectors that were never written.
fn unwritten(block: &[u8]) -> u8 {
    // Check the first 16 bytes first, which quickly rules out written sectors.
    let begins = |at: &usize| block[*at..at + 16] == ZEROS[..16];
    let sectors = (0..BLOCK_SIZE).step_by(SECTOR).enumerate().filter(|(_, at)| begins(at));
    sectors.filter(|(_, at)| block[*at..at + SECTOR] == ZEROS[..SECTOR]).fold(0, |bits, (n, _)| bits | 1 << n)
}

/// An AWS-LC cipher context for one direction. Freeing it clears the keys.
#[derive(Debug)]
struct Context(NonNull<EVP_CIPHER_CTX>);

// SAFETY: the context is not tied to a thread, and it is only modified with exclusive access.
unsafe impl Send for Context {}

impl Context {
    fn new(keys: &[u8; 64], is_encrypting: bool) -> io::Result<Context> {
        // SAFETY: the call takes no arguments, and its result is checked for null.
        let context = NonNull::new(unsafe { EVP_CIPHER_CTX_new() }).ok_or(io::ErrorKind::OutOfMemory)?;
        let context = Context(context);
        // SAFETY: the call takes no arguments and returns a pointer to static data.
        let cipher = unsafe { EVP_aes_256_xts() };
        context.init(cipher, keys.as_ptr(), null(), c_int::from(is_encrypting))?;
        Ok(context)
    }

    /// Initializes the context. Each of `cipher`, `keys` (64 bytes) and `tweak` (16 bytes) must be valid or null.
    fn init(
        &self,
        cipher: *const EVP_CIPHER,
        keys: *const u8,
        tweak: *const u8,
        direction: c_int,
    ) -> io::Result<()> {
        // SAFETY: the context is valid and not shared. The call reads 64 key bytes and 16 tweak bytes only from non-null pointers.
        let done = unsafe { EVP_CipherInit_ex(self.0.as_ptr(), cipher, null_mut(), keys, tweak, direction) };
        if done == 1 { Ok(()) } else { Err(failed()) }
    }

    /// Encrypts or decrypts one block into `to`, in place if `from` is `None`.
    fn run(&mut self, tweak: &[u8; 16], from: Option<&[u8]>, to: &mut [u8]) -> io::Result<()> {
        self.init(null(), null(), tweak.as_ptr(), -1)?;
        let (mut len, whole) = (0, to.len() as c_int);
        let from = from.map(|from| from[..to.len()].as_ptr());
        let to = to.as_mut_ptr();
        // SAFETY: both buffers have `whole` bytes, and they are either identical or disjoint.
        let done = unsafe {
            EVP_CipherUpdate(self.0.as_ptr(), to, &mut len, from.unwrap_or(to.cast_const()), whole)
        };
        if done == 1 && len == whole { Ok(()) } else { Err(failed()) }
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        // SAFETY: the context was allocated by `new` and is freed only here.
        unsafe { EVP_CIPHER_CTX_free(self.0.as_ptr()) }
    }
}

fn failed() -> io::Error {
    io::Error::other("AES-256-XTS operation failed")
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BLOCK_SIZE`")]
pub use self::BLOCK_SIZE as BLOCK;

#[cfg(test)]
mod tests {
    use super::*;

    fn keys() -> [u8; 64] {
        std::array::from_fn(|n| n as u8)
    }

    fn cipher() -> BlockCipher {
        BlockCipher::new(&keys()).expect("two keys")
    }

    /// Returns blocks that start with `mark` and end in zeros, like most real blocks.
    fn plain(mark: u8, blocks: usize) -> Vec<u8> {
        let mut bytes = vec![0; blocks * BLOCK_SIZE];
        bytes.chunks_mut(BLOCK_SIZE).for_each(|block| block[..2000].fill(mark));
        bytes
    }

    #[test]
    fn it_is_the_standard() {
        // IEEE 1619-2007, vector 10: data unit 0xff, 512 bytes from 0 to 255 and again; the first 32 bytes of the result.
        let half = |text: &str| hex::decode(text).expect("digits");
        let keys = [
            half("2718281828459045235360287471352662497757247093699959574966967627"),
            half("3141592653589793238462643383279502884197169399375105820974944592"),
        ];
        let keys: [u8; 64] = keys.concat().try_into().expect("64 bytes");
        let mut bytes: Vec<u8> = (0..512).map(|n| n as u8).collect();
        let mut tweak = [0; 16];
        tweak[0] = 0xff;
        let from = bytes.clone();
        Context::new(&keys, true).expect("keys").run(&tweak, Some(&from), &mut bytes).expect("encrypted");
        assert_eq!(
            hex::encode(&bytes[..32]),
            "1c3b3a102f770386e4836c99e370cf9bea00803f5e482357a4ae12d414a3e63b"
        );
    }

    #[test]
    fn a_block_is_another_one_in_each_place_and_comes_back() {
        let (mut cipher, plain) = (cipher(), plain(0xab, 3));
        let [one, two] = ["log-000001.sxl", "log-000002.sxl"].map(FileTweak::from_file_name);
        let mut hidden = vec![0; plain.len()];
        cipher.encrypt(one, 8192, &plain, &mut hidden).expect("encrypted");
        let mut elsewhere = vec![0; plain.len()];
        cipher.encrypt(two, 8192, &plain, &mut elsewhere).expect("encrypted");
        let mut parts: Vec<&[u8]> = hidden.chunks(16).chain(elsewhere.chunks(16)).collect();
        let count = parts.len();
        parts.sort_unstable();
        parts.dedup();
        assert_eq!(parts.len(), count, "what is equal does not look so");
        let mut back = hidden.clone();
        cipher.decrypt(one, 8192, &mut back).expect("decrypted");
        assert!(back == plain);
        // The blocks can also be decrypted individually.
        let mut last = hidden[2 * BLOCK_SIZE..].to_vec();
        cipher.decrypt(one, 4 * BLOCK_SIZE as u64, &mut last).expect("decrypted");
        assert!(last == plain[2 * BLOCK_SIZE..]);
        cipher.decrypt(two, 8192, &mut hidden).expect("decrypted");
        assert!(hidden != plain);
    }

    #[test]
    fn what_was_never_written_is_zeros_and_a_torn_block_is_old_and_new_sectors() {
        let (mut cipher, file) = (cipher(), FileTweak::from_file_name("pages.sxp"));
        let mut device = vec![0; 2 * BLOCK_SIZE];
        cipher.decrypt(file, 0, &mut device).expect("decrypted");
        assert!(device.iter().all(|byte| *byte == 0));
        let [old, new] = [3, 7].map(|mark| {
            let mut hidden = vec![0; BLOCK_SIZE];
            cipher.encrypt(file, 0, &plain(mark, 1), &mut hidden).expect("encrypted");
            hidden
        });
        for before in [vec![0; BLOCK_SIZE], old] {
            let mut was = before.clone();
            cipher.decrypt(file, 0, &mut was).expect("decrypted");
            for sectors in 0..=u8::MAX {
                let (mut torn, mut expected) = (before.clone(), was.clone());
                for n in (0..8).filter(|n| sectors >> n & 1 == 1) {
                    let part = n * SECTOR..(n + 1) * SECTOR;
                    torn[part.clone()].copy_from_slice(&new[part.clone()]);
                    expected[part.clone()].copy_from_slice(&plain(7, 1)[part]);
                }
                cipher.decrypt(file, 0, &mut torn).expect("decrypted");
                assert!(torn == expected, "sectors {sectors:08b}");
            }
        }
    }
}

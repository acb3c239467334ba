//! The flags of masked and schema-only branches.

use std::io::Read;

use clap::Args;
use sextant_control::managed::CopyOptions;

/// More than any key may have, so that a wrong file is refused without being read.
const KEY_FILE_BYTES_MAX: u64 = 2048;

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct CopyFlags {
    /// Copy only the roles and the schema. This runs pg_dump and pg_dumpall, and takes the parent's password from PGPASSWORD or ~/.pgpass
    #[arg(long)]
    pub(super) schema_only: bool,
    /// Also copy the passwords of roles. Default: only the superusers get one, which is new
    #[arg(long, requires = "schema_only", conflicts_with = "masked")]
    keep_passwords: bool,
    /// Also copy the user mappings of foreign servers, with their passwords
    #[arg(long, requires = "schema_only", conflicts_with = "masked")]
    keep_user_mappings: bool,
    /// Copy the rows by the parent's masking rules, so that the branch never holds an original value. This runs pg_dump and pg_dumpall
    #[arg(long, conflicts_with = "schema_only")]
    pub(super) masked: bool,
    /// Keep the values of unlabelled columns that may hold personal data. Default: such a column stops the copy
    #[arg(long, requires = "masked")]
    keep_unlabelled: bool,
    /// List what masking would do with each column, and create nothing. The exit code is 1 if it would be refused
    #[arg(long, requires = "masked")]
    pub(super) dry_run: bool,
    #[command(flatten)]
    run: MaskingRun,
}

/// The flags that a reset of a masked branch takes too.
#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct MaskingRun {
    /// For a masked branch: a file with the key of the pseudonyms, so that they stay the same. Default: a random key for each run
    #[arg(long, value_name = "FILE", value_parser = read_key)]
    key_file: Option<String>,
    /// For a masked branch: the number of tables to copy at once. Default: 4
    #[arg(long, short, value_name = "NUMBER")]
    jobs: Option<u16>,
}

/// Returns a line of text without what editors add, and anything else in hexadecimal.
fn key_of(bytes: &[u8]) -> String {
    let text = str::from_utf8(bytes).ok().map(|text| text.trim_start_matches('\u{feff}').trim());
    let line = text.filter(|text| !text.contains(char::is_control));
    line.map_or_else(|| bytes.iter().map(|byte| format!("{byte:02x}")).collect(), str::to_owned)
}

fn read_key(path: &str) -> Result<String, String> {
    let mut bytes = Vec::new();
    let file = std::fs::File::open(path);
    file.and_then(|file| file.take(KEY_FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| error.to_string())?;
    match key_of(&bytes) {
        key if key.is_empty() => Err("the file is empty".to_owned()),
        _ if bytes.len() as u64 > KEY_FILE_BYTES_MAX => {
            Err(format!("a key has at most {KEY_FILE_BYTES_MAX} bytes"))
        }
        key => Ok(key),
    }
}

impl MaskingRun {
    pub(super) fn options(&self) -> CopyOptions {
        let mut options = CopyOptions::default();
        (options.key, options.jobs) = (self.key_file.clone(), self.jobs);
        options
    }
}

impl CopyFlags {
    pub(super) fn options(&self) -> CopyOptions {
        let mut options = self.run.options();
        (options.is_masked, options.keeps_unlabelled) = (self.masked, self.keep_unlabelled);
        (options.keeps_passwords, options.keeps_user_mappings) =
            (self.keep_passwords, self.keep_user_mappings);
        options
    }
}

#[cfg(test)]
mod tests {
    use super::key_of;

    #[test]
    fn a_key_does_not_depend_on_the_editor() {
        assert_eq!(key_of("\u{feff}two words\r\n".as_bytes()), "two words");
        assert_eq!(key_of(&[0xff, 0, 10]), "ff000a");
    }
}

//! Reads the superuser's initial password from a file or the environment. There is no flag, because all users
//! on the host can read a process's command line.

use std::path::Path;

use sextant_engine::types::password::{SALT_BYTES, Verifier};

use super::{RoleError, present};

/// The environment variable used if no password file is given.
const VARIABLE: &str = "SEXTANT_SUPERUSER_PASSWORD";

/// Returns the verifier of the initial password, if one is configured.
pub(crate) fn initial_verifier(file: Option<&Path>) -> Result<Option<Verifier>, RoleError> {
    let (text, place) = match file {
        Some(path) => {
            present(path, "superuser_password_file")?;
            let place = format!("superuser_password_file {}", path.display());
            let text = std::fs::read_to_string(path);
            (text.map_err(|error| RoleError::Wrong(format!("cannot read {place}: {error}")))?, place)
        }
        None => match std::env::var(VARIABLE) {
            Ok(text) => (text, VARIABLE.to_owned()),
            Err(std::env::VarError::NotPresent) => return Ok(None),
            Err(error) => return Err(RoleError::Wrong(format!("{VARIABLE}: {error}"))),
        },
    };
    let password = text.lines().next().unwrap_or_default();
    if password.is_empty() {
        return Err(RoleError::Wrong(format!("{place} is empty: it has to hold a password")));
    }
    verifier_of(password).map(Some).map_err(RoleError::Wrong)
}

/// Hashes a password. As in CREATE ROLE, the text may already be a verifier.
pub(crate) fn verifier_of(password: &str) -> Result<Verifier, String> {
    if let Some(verifier) = Verifier::parse(password) {
        return Ok(verifier);
    }
    let mut salt = [0; SALT_BYTES];
    getrandom::fill(&mut salt).map_err(|error| format!("cannot generate a random salt: {error}"))?;
    Ok(Verifier::new(password, salt))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_line_of_the_file_is_the_password() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("password");
        let read = |text: &str| {
            std::fs::write(&path, text).expect("written");
            initial_verifier(Some(&path))
        };
        let verifier = read("s3cret word\r\n").expect("a password").expect("one");
        assert!(verifier.verify_password("postgres", "s3cret word"));
        assert_eq!(read(&verifier.to_string()).expect("a verifier"), Some(verifier));
        assert!(read("\n").expect_err("empty").to_string().contains("is empty"));
        assert!(initial_verifier(Some(Path::new("/nowhere"))).is_err());
    }
}

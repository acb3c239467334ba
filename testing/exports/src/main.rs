//! Compares the exports of two checkouts, and prints each change that can break code which uses the earlier one.
//!
//! It reads the sources without compiling them, so it sees no item that a macro generates, and no automatic trait such as `Send`.

mod api;
mod modules;
mod signature;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::process::ExitCode;

use self::api::Api;
use self::modules::Workspace;

/// Returns the number of facts that the released checkout promises, and the broken ones.
fn compare(released: &Path, current: &Path) -> Result<(usize, Vec<String>), String> {
    let released = Api::of(&Workspace::load(released)?);
    Ok((released.len(), released.breaks_in(&Api::of(&Workspace::load(current)?))))
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let outcome = match &arguments[..] {
        [released, current] => compare(Path::new(released), Path::new(current)),
        _ => Err("usage: sextant-exports RELEASED_CHECKOUT CURRENT_CHECKOUT".to_owned()),
    };
    match outcome {
        Ok((count, breaks)) => {
            breaks.iter().for_each(|line| println!("{line}"));
            println!(
                "{} breaks in {count} exported items, fields, variants and implementations",
                breaks.len()
            );
            if breaks.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            eprintln!("sextant-exports: {error}");
            ExitCode::from(2)
        }
    }
}

//! Checks that every command and flag of a release still exists. A flag takes its name from its field, so
//! renaming the field can rename the flag.

use clap::{Command, CommandFactory};

use crate::Cli;

const RELEASED: &str = include_str!("released.txt");

fn has_flag(command: &Command, name: &str) -> bool {
    command.get_arguments().any(|argument| {
        argument.get_long() == Some(name) || argument.get_all_aliases().is_some_and(|all| all.contains(&name))
    })
}

#[test]
fn every_released_command_and_flag_exists() {
    let mut program = Cli::command();
    // `build` copies the global flags to the subcommands.
    program.build();
    let lines: Vec<&str> = RELEASED.lines().filter(|line| !line.starts_with('#')).collect();
    assert!(lines.len() > 50, "the list is incomplete");
    for line in lines {
        let mut command = &program;
        for word in line.split(' ').skip(1) {
            match word.strip_prefix("--") {
                Some(flag) => assert!(has_flag(command, flag), "--{flag} is missing from: {line}"),
                None => {
                    command =
                        command.find_subcommand(word).unwrap_or_else(|| panic!("{word} is missing: {line}"))
                }
            }
        }
    }
}

//! Translates the command line of PostgreSQL's server, as Compose files give it, into that of `sextant serve`.

use std::ffi::OsString;

use clap::Command;

/// The short flags that take a value, each with the setting that it stands for.
const WITH_VALUE: [(&str, &str); 4] = [
    ("-B", "shared_buffers"),
    ("-N", "max_connections"),
    ("-h", "listen_addresses"),
    ("-k", "unix_socket_directories"),
];
/// The short flags without a value, each with the entry that it stands for.
const WITHOUT_VALUE: [(&str, &str); 3] =
    [("-i", "listen_addresses=*"), ("-l", "ssl=on"), ("-F", "fsync=off")];

/// Returns the program's arguments, with those after the command `postgres` translated. `program` has the flags that stay.
pub(crate) fn translate(program: &Command, mut given: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let mut all: Vec<OsString> = given.by_ref().take(2).collect();
    if all.get(1).is_none_or(|command| command != "postgres") {
        return all.into_iter().chain(given).collect();
    }
    let own = program.find_subcommand("serve").into_iter().chain([program]).flat_map(Command::get_arguments);
    let own: Vec<&str> = own.filter_map(clap::Arg::get_long).collect();
    while let Some(word) = given.next() {
        let text = word.to_str().unwrap_or_default();
        if ["-V", "--version"].contains(&text) {
            return vec![all.swap_remove(0), word];
        }
        let long = text
            .strip_prefix("--")
            .filter(|entry| entry.split_once('=').is_some_and(|(name, _)| !own.contains(&name)));
        let short = WITH_VALUE.iter().find_map(|(flag, name)| Some((name, text.strip_prefix(flag)?)));
        let entry = match (long, short) {
            (Some(entry), _) => Some(entry.to_owned()),
            (_, Some((name, ""))) => given.next().map(|value| format!("{name}={}", value.display())),
            (_, Some((name, value))) => Some(format!("{name}={value}")),
            _ => WITHOUT_VALUE.iter().find(|(flag, _)| *flag == text).map(|(_, entry)| (*entry).to_owned()),
        };
        all.push(entry.map_or(word, |entry| format!("--set={entry}").into()));
    }
    all
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    fn translated(line: &str) -> String {
        let words = translate(&crate::Cli::command(), line.split(' ').map(OsString::from));
        words.join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn flags_of_postgres_become_settings_and_all_others_stay() {
        assert_eq!(
            translated("x postgres -N 9 -B1GB -F --work-mem=8MB --memory=2GB --log=warn -c a=b"),
            "x postgres --set=max_connections=9 --set=shared_buffers=1GB --set=fsync=off --set=work-mem=8MB --memory=2GB --log=warn -c a=b"
        );
        assert_eq!(translated("x postgres --user u -V"), "x -V");
        assert_eq!(translated("x serve -h"), "x serve -h");
    }
}

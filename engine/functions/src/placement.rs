//! What each built-in function and system relation needs of the writer, for `sextant.route_reads`.
//!
//! Invariant: a volatile function that is not listed here always needs the writer.

use sextant_session::WriterNeed;
use sextant_values::SqlType;
use sextant_values::functions::Volatility;

/// The volatile functions that give an equally good result on every engine. A trailing `*` stands for any text.
const WITHOUT_EFFECTS: &str = "_chance_of_row array_sample array_shuffle clock_timestamp crypt current_query gen_random_* gen_salt \
    pg_sleep* pgp_* random random_normal timeofday uuid_generate_* uuidv4 uuidv7";
/// The functions that describe one engine or its session, or whose writes a read-only transaction refuses.
const UNLESS_DECLARED: &str = "inet_server_* lo_* loread lowrite nextval pg_backend_pid pg_blocking_pids pg_conf_load_time \
    pg_current_snapshot pg_current_xact_id_if_assigned pg_database_size pg_indexes_size pg_is_in_recovery pg_is_wal_replay_paused \
    pg_last_* pg_listening_channels pg_my_temp_schema pg_postmaster_start_time pg_relation_size pg_stat_get_* pg_table_size \
    pg_tablespace_size pg_total_relation_size set_config set_limit setval txid_current_if_assigned txid_current_snapshot";
/// The functions that assign a transaction ID, or read a sequence's position, of which a replica knows only an upper bound.
const ALWAYS: &str = "is_called last_value pg_current_xact_id pg_sequence_last_value txid_current";
const ADVISORY_LOCKS: &str = "pg_advisory_* pg_try_advisory_*";
/// The system relations that describe one engine or its session.
const OF_ONE_ENGINE: &str = "pg_cursors pg_file_settings pg_hba_file_rules pg_ident_file_mappings pg_locks pg_prepared_* \
    pg_replication_* pg_settings pg_stat_* pg_statio_* pg_subscription_rel sextant_*";

fn lists(patterns: &str, name: &str) -> bool {
    patterns.split(' ').any(|one| one.strip_suffix('*').map_or(one == name, |start| name.starts_with(start)))
}

#[must_use]
pub fn writer_need_of_function(name: &str, args: &[SqlType], volatility: Volatility) -> WriterNeed {
    match volatility {
        Volatility::Immutable => WriterNeed::None,
        // A session that holds a lock is pinned to the writer.
        _ if name == "pg_advisory_unlock_all" => WriterNeed::None,
        // A replica knows only an upper bound of the next transaction ID.
        _ if name == "age" && args == [SqlType::XID] => WriterNeed::Always,
        _ if lists(ADVISORY_LOCKS, name) => WriterNeed::AdvisoryLock,
        _ if lists(UNLESS_DECLARED, name) => WriterNeed::UnlessDeclared,
        Volatility::Stable if !lists(ALWAYS, name) => WriterNeed::None,
        _ if lists(WITHOUT_EFFECTS, name) => WriterNeed::None,
        _ => WriterNeed::Always,
    }
}

#[must_use]
pub fn writer_need_of_relation(name: &str) -> WriterNeed {
    if lists(OF_ONE_ENGINE, name) { WriterNeed::UnlessDeclared } else { WriterNeed::None }
}

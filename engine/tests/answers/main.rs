//! Runs the SQL files in `engine/sql/tests/answers/` against an engine in this process, and compares the
//! results with those recorded from PostgreSQL 15.
//!
//! Every file runs in every [`Mode`] of the current tier, each time as a test of its own
//! (`queries/lateral::reloaded`) on a new volume in memory. An argument selects tests by name, and
//! `UPDATE_EXPECTED=1` first records their files on a temporary PostgreSQL 15.
//!
//! ```sh
//! cargo test -p sextant-engine --test answers joins
//! ```
//!
//! Files whose names end in `_pg18` or `_v18` are recorded with PostgreSQL 18's programs in the folder `$PG18_BIN`. The first kind
//! tests additions on a volume of version 15, and the second runs on a volume of version 18.
//!
//! | module | job |
//! | --- | --- |
//! | [`calls`] | calls every built-in function with extreme arguments, and compares with a running PostgreSQL |
//! | [`crossing`] | runs the files and the generators under conditions such as a restart or a replica |
//! | [`dump`] | dumps and restores a database, and compares the copies |
//! | [`file`] | the format of the files |
//! | [`generator`] | generates routines, and compares them with a running PostgreSQL |
//! | [`mode`] | the ways to run a file, and what must be equal in each |
//! | [`partitioned`] | turns a CREATE TABLE into one of a partitioned table |
//! | [`record`] | records the answers of PostgreSQL |
//! | [`session`] | a client for both servers |
//! | [`tenants`] | generates policies and views, and checks that a role learns nothing about hidden rows |

mod calls;
mod crossing;
mod dump;
mod file;
mod generator;
mod mode;
mod partitioned;
#[path = "../../sql/tests/sql/prepared.rs"]
mod prepared;
#[path = "../../sql/tests/sql/prng.rs"]
mod prng;
#[path = "../../sql/tests/sql/generator/mod.rs"]
mod query_generator;
mod record;
mod session;
mod tenants;

use std::fmt::Write as _;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use libtest_mimic::{Arguments, Failed, Trial};
use sextant_engine::server::{Limits, Server};
use sextant_pages::buffer::BufferPool;
use sextant_redo::{Feature, FeatureLevel};
use sextant_sql::Database;
use sextant_testkit::{Tier, updating};
use sextant_volume::memory::MemoryStore;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

use file::Case;
use mode::Mode;
use session::Session;

fn main() {
    let arguments = Arguments::from_args();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("sql/tests/answers");
    let list = |folder: &Path| {
        let entries = std::fs::read_dir(folder).expect("every answer file is in the folder of a subject");
        entries.map(|entry| entry.expect("an entry").path()).collect::<Vec<PathBuf>>()
    };
    let mut files: Vec<PathBuf> = list(&folder).iter().flat_map(|subject| list(subject)).collect();
    files.retain(|path| path.extension().is_some_and(|end| end == "sql"));
    files.sort();
    let name =
        |path: &Path| path.strip_prefix(&folder).expect("a name").with_extension("").display().to_string();
    if updating() {
        let wanted = arguments.filter.as_deref().unwrap_or_default();
        if format!("{}::", generator::RECORDED_FILE).contains(wanted) {
            generator::write_statements(&folder.join(generator::RECORDED_FILE).with_extension("sql"));
        }
        record::all(files.iter().filter(|path| format!("{}::", name(path)).contains(wanted)));
    }
    let mut trials = vec![
        Trial::test("generated_routines", generator::compare_with_postgres),
        Trial::test("generated_tenants", tenants::check_non_interference),
    ];
    trials.extend(calls::trials());
    trials.extend(crossing::trials(files.iter().map(|path| (name(path), path.clone())).collect()));
    for path in &files {
        let cases = file::read_for_sextant(path);
        for mode in Mode::ALL
            .into_iter()
            .filter(|mode| mode.applies_to(&cases) && mode.tier(&cases) <= Tier::current())
        {
            let (cases, name) = (cases.clone(), name(path));
            trials.push(Trial::test(format!("{name}::{}", mode.name()), move || play(&name, &cases, mode)));
        }
    }
    libtest_mimic::run(&arguments, trials).exit();
}

/// The feature level of release 0.2.0.
const OLD_LEVEL: FeatureLevel = Feature::Excerpts.level();

const CACHE_BYTES: usize = 32 << 20;

async fn open(
    store: Arc<MemoryStore>,
    level: FeatureLevel,
    cache_bytes: usize,
) -> Result<Arc<Database>, Failed> {
    Ok(Database::open_at_level(BufferPool::new(store, cache_bytes)?, std::env::temp_dir(), level).await?)
}

/// Reopens a volume once with and once without catalog migration, and describes the catalog objects that
/// differ between the two.
async fn migration_differences(store: &MemoryStore) -> Result<Vec<String>, Failed> {
    let store = store.crash();
    let before = open(store.branch(), OLD_LEVEL, CACHE_BYTES).await?;
    let after = open(store, FeatureLevel::CURRENT, CACHE_BYTES).await?;
    assert!(!before.catalog.view(None).has_object_tables() && after.catalog.view(None).has_object_tables());
    Ok(before.catalog.compare_with(&after.catalog))
}

/// Starts an engine, which serves until its runtime is dropped.
fn serve(
    store: Arc<MemoryStore>,
    level: FeatureLevel,
) -> Result<(Runtime, Arc<Database>, SocketAddr), Failed> {
    serve_with_cache(store, level, CACHE_BYTES)
}

fn serve_with_cache(
    store: Arc<MemoryStore>,
    level: FeatureLevel,
    cache_bytes: usize,
) -> Result<(Runtime, Arc<Database>, SocketAddr), Failed> {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime =
        builder.worker_threads(1).thread_stack_size(sextant_sql::STACK_BYTES).enable_all().build()?;
    let database = runtime.block_on(open(store, level, cache_bytes))?;
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
    let address = listener.local_addr()?;
    let server = runtime.block_on(async { Server::new(database.clone(), Limits::default()) })?;
    runtime.spawn(server.accept(listener));
    Ok((runtime, database, address))
}

fn play(name: &str, cases: &[Case], mode: Mode) -> Result<(), Failed> {
    let (store, level) = match mode {
        Mode::Migrated => (MemoryStore::new(), OLD_LEVEL),
        _ => (prepared::prepared_store(), FeatureLevel::CURRENT),
    };
    let (runtime, database, address) = serve(store.clone(), level)?;
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let mut session = Session::start(stream, "postgres", mode.settings());
    session.run_or_panic(file::SETUP);
    let (mut differences, mut loaded) = (String::new(), 0);
    for (n, case) in cases.iter().enumerate() {
        if mode.reloads_before(case, n + 1 == cases.len()) && database.catalog.version(None) != loaded {
            for difference in runtime.block_on(database.catalog.reload_and_compare())? {
                writeln!(differences, "before {}{difference}\n", case.sql)?;
            }
            loaded = database.catalog.version(None);
            for (_, broken) in database.broken_definitions() {
                writeln!(
                    differences,
                    "before {}{} cannot be loaded: {}\n",
                    case.sql, broken.object_description, broken.cause
                )?;
            }
        }
        let answer = mode.run(&mut session, case);
        if !mode.accepts(case, &answer) {
            writeln!(differences, "{}{answer}instead of\n{}", case.sql, case.answer)?;
        }
    }
    if mode == Mode::Migrated {
        differences += &runtime.block_on(migration_differences(&store))?.join("\n");
    }
    if mode == Mode::Dumped {
        // End any open transaction first, because the dump would wait for its locks. Temporary objects are
        // not dumped.
        session.run("rollback");
        session.run_or_panic("discard all");
        differences += &dump::differences(address, name, cases)?;
    }
    if differences.is_empty() { Ok(()) } else { Err(format!("\n{differences}").into()) }
}

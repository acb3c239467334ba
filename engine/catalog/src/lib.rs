//! The system catalog: the definitions of tables, indexes, sequences, schemas and other objects.
//!
//! The catalog is stored in multi-versioned tables with PostgreSQL's names (`system_tables`), so DDL is transactional. Statements
//! do not read those tables. They use a [`CatalogSnapshot`], an immutable in-memory snapshot. A transaction holds its own changes in
//! an overlay, which is published at commit, before its locks are released.
//!
//! Invariants: a transaction that changes a relation holds a lock on it until the transaction ends. A statement
//! that uses a relation locks it first, and then checks that its plan holds in the current snapshot ([`PlanValidity`]).

mod bootstrap;
mod broken;
mod builtin;
mod cache_slot;
mod change;
mod column_storage;
mod copy;
pub mod deferred;
mod dependency;
mod deprecated;
mod durable;
mod event;
pub mod identifiers;
mod in_use;
mod leftovers;
pub mod limits;
mod load;
mod local_name;
mod long_names;
mod lookup;
mod model;
mod object_tables;
mod objects;
mod oids;
pub mod operators;
mod packages;
mod partition;
mod prepared;
mod privileges;
pub mod query_layer;
mod races;
mod rebuilt;
pub mod relation;
mod replica;
pub mod replication;
mod replication_tables;
mod row_batch;
pub mod row_versions;
mod shared;
pub mod shown_oids;
mod snapshot;
pub mod stored;
pub mod stored_expr;
pub mod system_tables;
#[cfg(test)]
mod tests;
mod transaction_snapshot;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

pub use broken::{BrokenDefinition, DefinitionId};
pub use cache_slot::CacheSlot;
pub use change::system_settings::SystemSettings;
pub use change::{NewColumn, NewForeignKey, NewIndex, NewSequence, NewTable, is_template, routines, rows};
pub use dependency::{DeletionPlan, Dependency, DependencyKind, ObjectId, ObjectIdentity, attrdef_oid};
pub use event::{CatalogEvent, EventObject};
pub use identifiers::{quote_if_needed, search_path};
pub use limits::STACK_BYTES;
use load::StoredCatalog;
pub use local_name::LocalName;
pub use lookup::{
    EXPANDARRAY_ROW_TYPE, NameResolver, TEMP_SCHEMA_PREFIX, is_temporary, row_shape, signature,
};
use model::Change;
pub use model::{
    CatalogSnapshot, CheckInfo, ColumnInfo, ConstraintTiming, FIRST_USER_OID, ForeignAction, ForeignKeyInfo,
    PG_CATALOG, PUBLIC_NAMESPACE, Relation, SequenceInfo, TableInfo,
};
pub use objects::access_method::{AccessMethod, IndexEntryKind};
pub use objects::activity::TableActivity;
pub use objects::aggregate::{AggregateFunctions, AggregateInfo};
pub use objects::builtin_routines::{
    CHECK_DEFINITIONS_OID, CHECK_ROWS_OID, all_builtin_routines, builtin_routines,
};
pub use objects::cast::{CAST_ROUTINE_NAME, CastInfo};
pub use objects::collation::{
    CollationInfo, DatabaseLocale, icu_locale_for_libc, is_byte_order_locale, is_name_type,
    undefined_collation,
};
pub use objects::comment::{ObjectAddress, ObjectKey, is_shared_class};
pub use objects::covering::EntryDecoder;
pub use objects::database::DatabaseInfo;
pub use objects::domain::{DomainCheck, DomainInfo};
pub use objects::event_trigger::EventTrigger;
pub use objects::exclusion::{
    Exclusion, TemporalKey, check_exclusion, find_excluding_row, passes_exclusion_at_once, validate_exclusion,
};
pub use objects::extended_statistics::{ExtendedStatistics, PG_STATISTIC_EXT};
pub use objects::extension::{EXTENSIONS, Extension, PG_EXTENSION, PLPGSQL};
pub use objects::extension_script::ExtensionScript;
pub use objects::firing::{TRIGGER_FIRES_ON_ORIGIN, should_fire};
pub use objects::foreign_data::{
    ForeignDefinition, ForeignKind, ForeignObject, ForeignOptions, ForeignTable,
};
pub use objects::index::{IndexColumn, IndexInfo, KeySource};
pub use objects::index_clauses::{IndexClauses, KeyClauses};
pub use objects::index_expr::IndexExpr;
pub use objects::joint_statistics::{CommonCombination, FunctionalDependency, JointStatistics};
pub use objects::large_objects::large_object_tables;
pub use objects::not_null::NotNullConstraint;
pub use objects::operator::OperatorInfo;
pub use objects::operator_class::OperatorClass;
pub use objects::policy::{
    PolicyCommand, PolicyCondition, PolicyInfo, RowSecurity, new_policy_condition as policy_condition,
    parse_policy_condition, policy_condition_datum,
};
pub use objects::property::Property;
pub use objects::publication::{
    Publication, PublishedActions, PublishedSchema, PublishedTable, TablePublication,
};
pub use objects::routine::{DeclaredType, Language, Parameter, ParameterMode, RoutineBody, RoutineInfo};
pub use objects::rule::RuleInfo;
pub use objects::sequence::Sequences;
pub use objects::slot_routines::ReplicationFunction;
pub use objects::stored_type::from_stored_type;
pub use objects::subscription::{SubscribedTable, Subscription};
pub use objects::table_statistics::{ColumnStatistics, ElementStatistics, StoredStatistics, TableStatistics};
pub use objects::text_search::{TextSearchDefinition, TextSearchKind, TextSearchObject, TokenMappings};
pub use objects::trigger::{TriggerEventSet, TriggerFiringTime, TriggerInfo};
pub use objects::types::{TypeInfo, TypeKind};
pub use objects::view::{MaterializedViewState, ViewDefinition, ViewInfo, ViewReference};
pub use packages::installed::{ExtensionMember, InstalledExtension};
pub use packages::{ExtensionControl, ExtensionPackage, VersionGraph, check_extension_name};
pub use partition::bound::UnreadableBound;
pub use partition::{
    PartitionBound, PartitionColumnMap, PartitionEntry, PartitionOf, Partitioning, Partitions, RangeLimit,
    Strategy, compare_range_bounds, compare_to_range_bound, is_identity_mapping,
};
pub use privileges::acl::{Acl, AclChange, AclItem, INVALID_GRANT_OPERATION, PUBLIC_GRANTEE};
pub use privileges::kinds::{AclObjectKind, PrivilegeSet};
pub use privileges::ownership::DefaultAclKey;
pub use privileges::role::{
    BOOTSTRAP_SUPERUSER_OID, Membership, ROLE_PG_CHECKPOINT, ROLE_PG_CREATE_SUBSCRIPTION,
    ROLE_PG_DATABASE_OWNER, ROLE_PG_READ_ALL_SETTINGS, RoleInfo, RoleSettingsKey,
};
use query_layer::QueryLayer;
pub use races::{DependencyTarget, concurrent_ddl_error, dropped_role, is_concurrent_ddl};
pub use replica::recovery_conflict;
pub use replication::{FollowerState, ReceiverState, Replication};
pub use replication_tables::{PG_PUBLICATION, PG_PUBLICATION_NAMESPACE, PG_PUBLICATION_REL, PG_SUBSCRIPTION};
pub use row_batch::{RetainProgress, RowBatch};
use sextant_pages::buffer::using_reserve;
use sextant_redo::{FeatureLevel, Lsn};
use sextant_resources::sync::{Mutex, RwLock};
use sextant_tables::txn::{Transaction, TransactionSystem, TxnError};
use sextant_values::SqlResult;
pub use sextant_values::hash::{fold_int8_for_hash, hash_bytes_extended};
use sextant_volume_interface::LogStore;
use shared::SharedCatalog;
pub use snapshot::{LookupRecorder, PlanValidity};
use snapshot::{Overlay, RecentCommits};
use transaction_snapshot::CatalogAtSnapshot;

/// The catalog of one database.
pub struct Catalog {
    system: Arc<TransactionSystem>,
    state: Arc<State>,
    pub sequences: Sequences,
    shared: Arc<SharedCatalog>,
    /// The volume's other engines, which must understand every format that this engine writes.
    pub replication: OnceLock<Arc<dyn Replication>>,
    /// Whether the other engines are known to support large objects.
    pub(crate) large_objects_supported: AtomicBool,
    leftovers: leftovers::Leftovers,
}

/// The committed state of a database's catalog.
struct State {
    /// The version of `committed`, readable without taking its lock.
    version: AtomicU64,
    /// The commit LSN of the latest catalog change.
    lsn: AtomicU64,
    committed: RwLock<Arc<CatalogSnapshot>>,
    /// This is locked while a commit replaces `committed`.
    earlier: Mutex<durable::EarlierCatalogs>,
    store: Arc<dyn LogStore>,
    recent: Mutex<RecentCommits>,
    /// The catalogs that match the exported snapshots, by identifier.
    exported: Mutex<std::collections::HashMap<String, std::sync::Weak<CatalogSnapshot>>>,
    restructured: Mutex<snapshot::RestructuredTables>,
    rebuilds: rebuilt::CommittingRebuilds,
}

impl State {
    fn new(view: Arc<CatalogSnapshot>, system: &TransactionSystem) -> Arc<State> {
        Arc::new(State {
            version: AtomicU64::new(view.version),
            lsn: AtomicU64::new(0),
            committed: RwLock::new(view),
            earlier: Mutex::default(),
            store: system.pool().store().clone(),
            recent: Mutex::default(),
            exported: Mutex::default(),
            restructured: Mutex::default(),
            rebuilds: rebuilt::CommittingRebuilds::default(),
        })
    }
}

/// The source of catalog versions. They are unique across all databases of the process, so a session that switches databases never
/// reuses a cached plan.
static NEXT_VERSION: AtomicU64 = AtomicU64::new(1);

fn fresh_version() -> u64 {
    NEXT_VERSION.fetch_add(1, Ordering::Relaxed)
}

impl Catalog {
    /// Opens the catalog, creating it first in a new volume. No engine of an earlier build may use the volume.
    pub async fn open(
        system: Arc<TransactionSystem>,
        query_layer: &'static dyn QueryLayer,
    ) -> SqlResult<Catalog> {
        Catalog::open_at_level(system, query_layer, FeatureLevel::CURRENT).await
    }

    /// Like [`Catalog::open`], but does not migrate the catalog beyond the format that all builds at feature
    /// level `level` can read.
    pub async fn open_at_level(
        system: Arc<TransactionSystem>,
        query_layer: &'static dyn QueryLayer,
        level: FeatureLevel,
    ) -> SqlResult<Catalog> {
        let root = bootstrap::ensure(&system).await?;
        let mut stored = StoredCatalog::load(&system, root, None, query_layer).await?;
        if bootstrap::add_missing_system_objects(&system, &stored.view).await? {
            stored = StoredCatalog::load(&system, root, None, query_layer).await?;
        }
        if level >= FeatureLevel::CATALOG_TABLES && !stored.view.has_object_tables() {
            // A failed migration is not fatal: the old format still works, and one damaged database must not
            // keep the others from opening.
            if let Err(error) = Box::pin(object_tables::migration::migrate(&system, &stored)).await {
                tracing::warn!(%error, "cannot migrate the catalog to format 16; no data is affected, and the migration is retried when a writer next starts");
            }
            stored = StoredCatalog::load(&system, root, None, query_layer).await?;
        }
        Catalog::with(system, stored, SharedCatalog::new(None)).await
    }

    /// Opens the catalog of another database of the volume.
    pub async fn open_other_database(
        &self,
        system: Arc<TransactionSystem>,
        database: &DatabaseInfo,
    ) -> SqlResult<Catalog> {
        let (root, query_layer) = (database.catalog, self.view(None).query_layer()?);
        let mut stored = StoredCatalog::load(&system, root, None, query_layer).await?;
        if !self.is_replica()
            && using_reserve(bootstrap::add_missing_system_objects(&system, &stored.view)).await?
        {
            stored = StoredCatalog::load(&system, root, None, query_layer).await?;
        }
        Catalog::with(system, stored, self.shared.clone()).await
    }

    async fn with(
        system: Arc<TransactionSystem>,
        stored: StoredCatalog,
        joint: Arc<SharedCatalog>,
    ) -> SqlResult<Catalog> {
        let (view, next_oid) = (stored.view.clone(), stored.next_oid);
        // Only a replica reloads the catalog incrementally, so a writer discards the locations of the catalog
        // rows.
        joint.followed.lock().extend(joint.visibility_lock.is_some().then_some((stored.root, stored)));
        let own = view.database(view.current_database_oid()).map(|database| database.sequences);
        let sequences = Sequences::open(system.shared_pool(), own).await?;
        system.set_database_oid(view.current_database_oid());
        let state = State::new(view, &system);
        system.set_catalog(Arc::<State>::downgrade(&state));
        joint.register(&state, next_oid);
        let (others, has_objects) = (OnceLock::new(), AtomicBool::new(false));
        Ok(Catalog {
            system,
            state,
            sequences,
            shared: joint,
            replication: others,
            large_objects_supported: has_objects,
            leftovers: leftovers::Leftovers::default(),
        })
    }

    /// Returns a catalog that always shows `view`, a result of [`CatalogSnapshot::for_keys`], with the
    /// transaction system of its database. Returns `None` once that database has no open table any more.
    #[must_use]
    pub fn frozen(view: &CatalogSnapshot) -> Option<(Catalog, Arc<TransactionSystem>)> {
        let system = view.system.upgrade()?;
        let catalog = Catalog {
            state: State::new(Arc::new(view.clone()), &system),
            sequences: Sequences::none(system.shared_pool()),
            system: system.clone(),
            shared: SharedCatalog::new(None),
            replication: OnceLock::new(),
            large_objects_supported: AtomicBool::new(false),
            leftovers: leftovers::Leftovers::default(),
        };
        Some((catalog, system))
    }

    /// Returns the catalog snapshot that `txn` sees: the latest committed state plus its own changes.
    #[must_use]
    pub fn view(&self, txn: Option<&mut Transaction>) -> Arc<CatalogSnapshot> {
        self.snapshot_for(txn.as_deref())
    }

    /// Like [`Catalog::view`], for a caller that has only a shared reference to the transaction.
    #[must_use]
    pub fn snapshot_for(&self, txn: Option<&Transaction>) -> Arc<CatalogSnapshot> {
        if let Some(pinned) = self.pinned_on_replica(txn) {
            return pinned;
        }
        let latest = self.latest_for(txn);
        CatalogAtSnapshot::replacement(txn, latest.version, || latest.clone()).unwrap_or(latest)
    }

    fn latest_for(&self, txn: Option<&Transaction>) -> Arc<CatalogSnapshot> {
        match txn.and_then(Transaction::attached::<Overlay>) {
            Some(overlay) => overlay.read(Arc::clone),
            None if txn.is_some_and(Transaction::reads_durable_catalog) => self.state.durable(),
            None => self.state.committed.read().clone(),
        }
    }

    /// Like [`Catalog::view`], for code that writes rows and has only the transaction. Returns `None` before the catalog is open.
    pub(crate) fn view_of_writer(txn: &Transaction) -> Option<Arc<CatalogSnapshot>> {
        match txn.attached::<Overlay>() {
            Some(overlay) => Some(overlay.read(Arc::clone)),
            None => txn.system().catalog::<State>().map(|state| state.committed.read().clone()),
        }
    }

    /// Returns the version of [`Catalog::view`]. This takes no shared lock unless the transaction has changed the catalog.
    #[must_use]
    pub fn version(&self, txn: Option<&Transaction>) -> u64 {
        if let Some(pinned) = self.pinned_on_replica(txn) {
            return pinned.version;
        }
        let version = match txn.and_then(Transaction::attached::<Overlay>) {
            Some(overlay) => overlay.read(|view| view.version),
            None => {
                let latest = self.state.version.load(Ordering::Acquire);
                let is_behind =
                    txn.is_some_and(Transaction::reads_durable_catalog) && !self.state.is_durable();
                if is_behind { self.state.durable().version } else { latest }
            }
        };
        CatalogAtSnapshot::replacement(txn, version, || self.latest_for(txn))
            .map_or(version, |view| view.version)
    }

    /// Returns the number of changes applied, objects listed by scans, and stored rows read since the catalog was opened. Tests use
    /// it to check that an operation costs the same in a small and a large catalog.
    #[must_use]
    pub fn work_count(&self) -> u64 {
        self.state.committed.read().work.load(Ordering::Relaxed)
    }

    /// Waits until the latest catalog change is durable. After that, a crash cannot undo a definition that a
    /// client has seen, and a new snapshot sees the rows committed with the change.
    pub async fn wait_until_durable(&self) -> SqlResult<()> {
        let lsn = Lsn(self.state.lsn.load(Ordering::Acquire));
        let store = self.system.pool().store();
        if lsn > store.vdl() {
            store.durable(lsn).await.map_err(|error| TxnError::Storage(error.into()))?;
        }
        Ok(())
    }

    /// Returns the definitions that could not be loaded in any open database of the volume, each with the OID of its database.
    pub fn broken_definitions_in_all_databases(&self) -> Vec<(u32, BrokenDefinition)> {
        let in_one = |view: Arc<CatalogSnapshot>| {
            let database = view.current_database_oid();
            view.broken_definitions().into_iter().map(move |broken| (database, broken))
        };
        self.shared.views().into_iter().flat_map(in_one).collect()
    }

    /// Returns the object address of this catalog's database, for looking up its owner and privileges.
    pub fn current_database_address(&self) -> ObjectAddress {
        self.state.committed.read().current_database_address()
    }

    pub fn allocate_oid(&self) -> u32 {
        self.shared.oids.allocate(|| self.shared.views())
    }

    fn change(&self, txn: &mut Transaction, change: Change) {
        self.overlay(txn).push(change);
    }

    fn overlay<'t>(&self, txn: &'t mut Transaction) -> &'t mut Overlay {
        if txn.attached::<Overlay>().is_none() {
            txn.attach(Box::new(Overlay::new(&self.state, &self.shared)));
        }
        txn.attached_mut().expect("the overlay was attached just above")
    }
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AggregateFunctions`")]
pub use self::AggregateFunctions as Steps;
#[deprecated(since = "0.3.0", note = "renamed to `BOOTSTRAP_SUPERUSER_OID`")]
pub use self::BOOTSTRAP_SUPERUSER_OID as SUPERUSER;
#[deprecated(since = "0.3.0", note = "renamed to `CatalogSnapshot`")]
pub use self::CatalogSnapshot as CatalogView;
#[deprecated(since = "0.3.0", note = "renamed to `IndexEntryKind`")]
pub use self::IndexEntryKind as Entries;
#[deprecated(since = "0.3.0", note = "renamed to `IndexExpr`")]
pub use self::IndexExpr as Formula;
#[deprecated(since = "0.3.0", note = "renamed to `MaterializedViewState`")]
pub use self::MaterializedViewState as Materialized;
#[deprecated(since = "0.3.0", note = "renamed to `NameResolver`")]
pub use self::NameResolver as Names;
#[deprecated(since = "0.3.0", note = "renamed to `PUBLIC_NAMESPACE`")]
pub use self::PUBLIC_NAMESPACE as PUBLIC;
#[deprecated(since = "0.3.0", note = "renamed to `ParameterMode`")]
pub use self::ParameterMode as Way;
#[deprecated(since = "0.3.0", note = "renamed to `ROLE_PG_DATABASE_OWNER`")]
pub use self::ROLE_PG_DATABASE_OWNER as DATABASE_OWNER;
#[deprecated(since = "0.3.0", note = "renamed to `RangeLimit`")]
pub use self::RangeLimit as Limit;
#[deprecated(since = "0.3.0", note = "renamed to `RoleSettingsKey`")]
pub use self::RoleSettingsKey as SettingsPlace;
#[deprecated(since = "0.3.0", note = "renamed to `RoutineBody`")]
pub use self::RoutineBody as Body;
#[deprecated(since = "0.3.0", note = "renamed to `StoredStatistics`")]
pub use self::StoredStatistics as KeptStatistics;
#[deprecated(since = "0.3.0", note = "renamed to `TableActivity`")]
pub use self::TableActivity as Activity;
#[deprecated(since = "0.3.0", note = "renamed to `TriggerEventSet`")]
pub use self::TriggerEventSet as Events;
#[deprecated(since = "0.3.0", note = "renamed to `TriggerFiringTime`")]
pub use self::TriggerFiringTime as Firing;
#[deprecated(since = "0.3.0", note = "renamed to `ViewReference`")]
pub use self::ViewReference as Meant;

//! CREATE, ALTER and DROP EVENT TRIGGER, and the firing of event triggers around DDL statements.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{CatalogEvent, CatalogSnapshot, EventObject, EventTrigger, ObjectAddress, Relation};
use sextant_parser::ast::{
    AlterEventTrigger, CreateEventTrigger, FiringState, ObjectKind, RoleName, Statement,
};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::event_subject::is_about_shared_object;
use crate::routines::{fire_event, plain_cx};

const START: &str = "ddl_command_start";
const END: &str = "ddl_command_end";
const DROP: &str = "sql_drop";

/// Command tags that fire event triggers but are not of the form CREATE, ALTER or DROP plus an object kind.
const OTHER_SUPPORTED_TAGS: [&str; 8] = [
    "ALTER DEFAULT PRIVILEGES",
    "COMMENT",
    "CREATE TABLE AS",
    "DROP OWNED",
    "GRANT",
    "REFRESH MATERIALIZED VIEW",
    "REVOKE",
    "SELECT INTO",
];
/// Tag suffixes that never fire event triggers: objects shared by all databases, and event triggers themselves.
const UNSUPPORTED_TAG_SUFFIXES: [&str; 5] =
    [" DATABASE", " ROLE", " TABLESPACE", " EVENT TRIGGER", " SUBSCRIPTION"];

fn missing(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("event trigger \"{name}\" does not exist"))
}

fn denied(message: String, hint: &'static str) -> SqlError {
    SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message).hint(hint)
}

impl Ddl<'_> {
    pub(super) async fn create_event_trigger(&mut self, create: &CreateEventTrigger) -> SqlResult<()> {
        let name = &create.name;
        if !self.is_superuser() {
            let message = format!("permission denied to create event trigger \"{name}\"");
            return Err(denied(message, "Must be superuser to create an event trigger."));
        }
        if create.event == "table_rewrite" {
            return Err(SqlError::unsupported("an event trigger ON table_rewrite"));
        }
        if ![START, END, DROP].contains(&&*create.event) {
            return Err(SqlError::syntax(format!("unrecognized event name \"{}\"", create.event)));
        }
        let tags = tags_of(create)?;
        if self.view().event_triggers().iter().any(|known| known.name == *name) {
            let message = format!("event trigger \"{name}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        let function = self.binder()?.resolve_event_trigger_function(&create.function)?;
        self.db.catalog.enable_large_objects().await?;
        let new = EventTrigger {
            oid: self.db.catalog.allocate_oid(),
            name: name.clone(),
            event: create.event.clone(),
            command_tags: tags,
            function_oid: function.oid,
            enabled_state: "O".to_owned(),
        };
        self.db.catalog.put_object(self.txn, new.to_catalog_row()).await?;
        let (on, owner) = (ObjectAddress::EventTrigger(new.oid), self.ctx.role());
        self.db.catalog.set_owner(self.txn, on, owner).await
    }

    pub(super) fn event_trigger(&mut self, name: &str) -> SqlResult<EventTrigger> {
        let all = self.view().event_triggers();
        let found = all.into_iter().find(|one| one.name == name).ok_or_else(|| missing(name))?;
        self.must_own(ObjectAddress::EventTrigger(found.oid))?;
        Ok(found)
    }

    async fn put_event_trigger(&mut self, changed: &EventTrigger) -> SqlResult<()> {
        self.db.catalog.put_object(self.txn, changed.to_catalog_row()).await
    }

    /// Executes ALTER EVENT TRIGGER ... ENABLE and DISABLE.
    pub(super) async fn alter_event_trigger(&mut self, alter: &AlterEventTrigger) -> SqlResult<()> {
        let mut found = self.event_trigger(&alter.name)?;
        found.enabled_state = match alter.state {
            FiringState::Enabled => "O",
            FiringState::Disabled => "D",
            FiringState::Replica => "R",
            FiringState::Always => "A",
        }
        .to_owned();
        self.put_event_trigger(&found).await
    }

    pub(super) async fn rename_event_trigger(&mut self, name: &str, to: &str) -> SqlResult<()> {
        let mut found = self.event_trigger(name)?;
        if self.view().event_triggers().iter().any(|known| known.name == to) {
            let message = format!("event trigger \"{to}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        to.clone_into(&mut found.name);
        self.put_event_trigger(&found).await
    }

    pub(super) async fn set_event_trigger_owner(&mut self, name: &str, owner: &RoleName) -> SqlResult<()> {
        let found = self.event_trigger(name)?;
        let owner = self.role(owner)?;
        self.change_event_trigger_owner(found.oid, owner).await
    }

    /// Changes the owner of an event trigger. The new owner must be a superuser.
    pub(super) async fn change_event_trigger_owner(&mut self, oid: u32, owner: u32) -> SqlResult<()> {
        let (view, on) = (self.view(), ObjectAddress::EventTrigger(oid));
        if !view.is_superuser(owner) {
            let message = format!(
                "permission denied to change owner of event trigger \"{}\"",
                view.kind_and_name(on).1
            );
            return Err(denied(message, "The owner of an event trigger must be a superuser."));
        }
        self.db.catalog.set_owner(self.txn, on, owner).await
    }
}

/// Validates and returns the command tags of the WHEN TAG IN clause.
fn tags_of(create: &CreateEventTrigger) -> SqlResult<Vec<String>> {
    let mut tags = Vec::new();
    for (n, (variable, values)) in create.conditions.iter().enumerate() {
        if variable != "tag" {
            return Err(SqlError::syntax(format!("unrecognized filter variable \"{variable}\"")));
        }
        if n > 0 {
            return Err(SqlError::syntax("filter variable \"tag\" specified more than once"));
        }
        for value in values {
            let tag = value.to_uppercase();
            if tag == "REINDEX" {
                return Err(SqlError::unsupported("an event trigger for REINDEX"));
            }
            if !is_known(&tag) {
                let message = format!("filter value \"{value}\" not recognized for filter variable \"tag\"");
                return Err(SqlError::syntax(message));
            }
            if UNSUPPORTED_TAG_SUFFIXES.iter().any(|kind| tag.ends_with(kind)) {
                let message = format!("event triggers are not supported for {tag}");
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            tags.push(tag);
        }
    }
    Ok(tags)
}

/// The event trigger state of one running DDL statement.
pub(super) struct EventTriggerState {
    triggers: Vec<EventTrigger>,
    tag: String,
    before: Arc<CatalogSnapshot>,
    /// The number of catalog changes that the transaction had made before the statement.
    earlier_changes: usize,
    /// What the statement is about, if a comparison of the catalogs does not show that.
    pub(super) subject: Option<EventObject>,
}

/// Fires the `ddl_command_start` triggers. Returns `None` if event triggers do not apply to the statement.
pub(super) async fn begin(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    statement: &Statement,
) -> SqlResult<Option<EventTriggerState>> {
    let before = db.catalog.view(Some(txn));
    let mut triggers = before.event_triggers();
    triggers
        .retain(|one| sextant_catalog::should_fire(&one.enabled_state, ctx.has_replica_replication_role()));
    let Some(tag) = watched_tag(statement)
        .filter(|_| !triggers.is_empty() && ctx.setting("event_triggers").as_deref() != Some("off"))
    else {
        return Ok(None);
    };
    let watched = EventTriggerState {
        triggers,
        tag,
        before,
        earlier_changes: db.catalog.change_count(txn),
        subject: None,
    };
    let event = CatalogEvent { name: START.to_owned(), tag: watched.tag.clone(), ..CatalogEvent::default() };
    watched.fire(event, db, ctx, txn).await?;
    Ok(Some(watched))
}

impl EventTriggerState {
    /// Fires the `sql_drop` and `ddl_command_end` triggers.
    pub(super) async fn end(
        &self,
        db: &Arc<OpenDatabase>,
        ctx: &SessionContext,
        txn: &mut Transaction,
    ) -> SqlResult<()> {
        let oids = db.catalog.changed_oids(txn, self.earlier_changes, &self.before);
        self.end_for_objects(db, ctx, txn, oids).await
    }

    /// Like `end`, but considers only the objects `oids`. It is for statements that run as several
    /// transactions.
    pub(super) async fn end_for_objects(
        &self,
        db: &Arc<OpenDatabase>,
        ctx: &SessionContext,
        txn: &mut Transaction,
        oids: BTreeSet<u32>,
    ) -> SqlResult<()> {
        let is_wanted = |event: &str| self.triggers.iter().any(|one| one.applies_to(event, &self.tag));
        let now = db.catalog.view(Some(txn));
        let event = |name: &str| CatalogEvent {
            name: name.to_owned(),
            tag: self.tag.clone(),
            ..CatalogEvent::default()
        };
        if is_wanted(DROP) {
            let dropped = self.before.objects_dropped_among(&now, &oids);
            if !dropped.is_empty() {
                self.fire(CatalogEvent { dropped_objects: dropped, ..event(DROP) }, db, ctx, txn).await?;
            }
        }
        if is_wanted(END) {
            let changed = match &self.subject {
                Some(subject) => vec![(self.tag.clone(), subject.clone())],
                None => self.changed(&now, &oids),
            };
            self.fire(CatalogEvent { changed_objects: changed, ..event(END) }, db, ctx, txn).await?;
        }
        Ok(())
    }

    /// Returns the objects that the statement created or, if it created none, the changed objects of the kind in its command tag.
    fn changed(&self, now: &CatalogSnapshot, oids: &BTreeSet<u32>) -> Vec<(String, EventObject)> {
        let (mut made, changed): (Vec<_>, Vec<_>) =
            now.objects_changed_among(&self.before, oids).into_iter().partition(|(is_new, _)| *is_new);
        made.extend(now.parts_created_among(&self.before, oids).into_iter().map(|object| (true, object)));
        let Some((verb, kind)) = self.tag.split_once(' ') else { return Vec::new() };
        let (verb, kind) = match (verb, kind) {
            ("SELECT", _) => ("CREATE", "table".to_owned()),
            (_, "STATISTICS") => (verb, "statistics object".to_owned()),
            _ => (verb, kind.trim_end_matches(" AS").to_lowercase()),
        };
        let is_named = |object: &EventObject| object.object_type == kind;
        if verb == "CREATE" && !made.is_empty() {
            let one = |(_, object): (bool, EventObject)| {
                let own = format!("CREATE {}", object.object_type.to_uppercase());
                (if is_named(&object) { self.tag.clone() } else { own }, object)
            };
            return with_implied_commands(made.into_iter().map(one).collect(), now);
        }
        if verb == "DROP" {
            return Vec::new();
        }
        let named = changed.into_iter().map(|(_, object)| object).filter(is_named);
        let sequences = made.into_iter().filter(|(_, object)| owning_table(object, now).is_some());
        let sequences: Vec<EventObject> = sequences.map(|(_, object)| object).collect();
        let tagged = |tag: &'static str| sequences.iter().map(move |object| (tag.to_owned(), object.clone()));
        let named = named.map(|object| (self.tag.clone(), object));
        tagged("CREATE SEQUENCE").chain(named).chain(tagged("ALTER SEQUENCE")).collect()
    }

    async fn fire(
        &self,
        event: CatalogEvent,
        db: &Arc<OpenDatabase>,
        ctx: &SessionContext,
        txn: &mut Transaction,
    ) -> SqlResult<()> {
        let event = Arc::new(event);
        for trigger in self.triggers.iter().filter(|one| one.applies_to(&event.name, &event.tag)) {
            let Some(routine) = db.catalog.view(Some(txn)).routine(trigger.function_oid).cloned() else {
                continue;
            };
            txn.begin_statement();
            let snapshot = txn.snapshot();
            fire_event(&routine, event.clone(), &mut plain_cx(db, ctx, txn, &snapshot)).await?;
        }
        txn.begin_statement();
        Ok(())
    }
}

/// Returns the OID of the table that owns a sequence.
fn owning_table(object: &EventObject, view: &CatalogSnapshot) -> Option<u32> {
    match view.relation(object.object_key.1)? {
        Relation::Sequence(sequence) => sequence.owner.map(|(table, _)| table),
        _ => None,
    }
}

/// Adds the commands that PostgreSQL runs after it has created a table and its indexes. They add the table's
/// own foreign keys, and attach the sequences of its serial and identity columns.
fn with_implied_commands(
    created: Vec<(String, EventObject)>,
    view: &CatalogSnapshot,
) -> Vec<(String, EventObject)> {
    let (mut all, mut implied) = (Vec::new(), Vec::new());
    for (tag, object) in &created {
        let oid = object.object_key.1;
        if !matches!(view.relation(oid), Some(Relation::Index(_))) {
            all.append(&mut implied);
        }
        all.push((tag.clone(), object.clone()));
        let Some(table) = view.table(oid) else { continue };
        let is_inherited =
            |key: u32| table.partition_of.is_some() && view.parent_foreign_key(oid, key).is_some();
        if table.foreign_keys.iter().any(|key| !is_inherited(key.oid)) {
            implied.push(("ALTER TABLE".to_owned(), object.clone()));
        }
        let sequences = created.iter().filter(|(_, other)| owning_table(other, view) == Some(oid));
        implied.extend(sequences.map(|(_, sequence)| ("ALTER SEQUENCE".to_owned(), sequence.clone())));
    }
    all.append(&mut implied);
    all
}

/// Returns the command tag of a statement that can fire event triggers.
fn watched_tag(statement: &Statement) -> Option<String> {
    if is_about_shared_object(statement) {
        return None;
    }
    let is_watched =
        |tag: &String| is_known(tag) && !UNSUPPORTED_TAG_SUFFIXES.iter().any(|kind| tag.ends_with(kind));
    sextant_session::parse::tag::ddl_command_tag(statement).filter(is_watched)
}

/// Whether `tag` is a command tag that WHEN TAG IN recognizes.
fn is_known(tag: &str) -> bool {
    let of_kind = match tag.split_once(' ') {
        Some(("CREATE" | "ALTER" | "DROP", kind)) => ObjectKind::all().any(|of| of.sql_keywords() == kind),
        _ => false,
    };
    of_kind || OTHER_SUPPORTED_TAGS.contains(&tag)
}

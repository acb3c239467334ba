//! CREATE SEQUENCE, ALTER SEQUENCE, and the sequences of serial and identity columns.

use std::sync::Arc;

use sextant_catalog::{
    NewColumn, NewSequence, ObjectAddress, ObjectId, Relation, SequenceInfo, TableInfo, identifiers,
    stored_expr,
};
use sextant_parser::ast::{AlterSequence, CreateSequence, ObjectName, Persistence, SequenceOption};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use super::Ddl;

/// The sequence options specified in a statement.
#[derive(Default)]
pub(super) struct Options<'a> {
    ty: Option<SqlType>,
    start: Option<i64>,
    increment: Option<i64>,
    /// `Some(None)` means NO MINVALUE.
    min: Option<Option<i64>>,
    max: Option<Option<i64>>,
    cache: Option<i64>,
    cycle: Option<bool>,
    /// `Some(None)` means RESTART without a value.
    restart: Option<Option<i64>>,
    /// `Some(None)` means OWNED BY NONE.
    owner: Option<Option<&'a ObjectName>>,
    /// The SEQUENCE NAME option of an identity column.
    name: Option<&'a ObjectName>,
}

impl<'a> Options<'a> {
    /// Returns options that specify only `AS ty`.
    pub(super) fn of_type(ty: SqlType) -> Options<'a> {
        Options { ty: Some(ty), ..Options::default() }
    }

    pub(super) fn of(options: &'a [SequenceOption]) -> SqlResult<Options<'a>> {
        fn once<T>(place: &mut Option<T>, value: T) -> SqlResult<()> {
            match place.replace(value) {
                None => Ok(()),
                Some(_) => Err(SqlError::syntax("conflicting or redundant options")),
            }
        }
        let mut given = Options::default();
        for option in options {
            match option {
                SequenceOption::As(ty) => {
                    let known = identifiers::resolve_builtin_type(ty)?.filter(|ty| range(*ty).is_some());
                    let refusal = || refused("sequence type must be smallint, integer, or bigint");
                    once(&mut given.ty, known.ok_or_else(refusal)?)?;
                }
                SequenceOption::Increment(n) => once(&mut given.increment, *n)?,
                SequenceOption::MinValue(n) => once(&mut given.min, *n)?,
                SequenceOption::MaxValue(n) => once(&mut given.max, *n)?,
                SequenceOption::Start(n) => once(&mut given.start, *n)?,
                SequenceOption::Cache(n) => once(&mut given.cache, *n)?,
                SequenceOption::Cycle(cycle) => once(&mut given.cycle, *cycle)?,
                SequenceOption::OwnedBy(column) => once(&mut given.owner, column.as_ref())?,
                SequenceOption::Restart(n) => once(&mut given.restart, *n)?,
                // UNLOGGED is accepted and ignored: every sequence is logged.
                SequenceOption::Logged(_) => {}
                SequenceOption::SequenceName(name) => once(&mut given.name, name)?,
            }
        }
        Ok(given)
    }

    /// Whether any option that affects the generated values is set, as opposed to only OWNED BY.
    fn change_values(&self) -> bool {
        let shape = self.start.is_some() || self.increment.is_some() || self.cycle.is_some();
        let bounds = self.min.is_some() || self.max.is_some() || self.ty.is_some();
        shape || bounds || self.cache.is_some() || self.restart.is_some()
    }

    /// Computes a sequence's parameters from these options, for a new sequence of type `ty` or for the existing sequence `old`.
    fn apply(&self, ty: SqlType, old: Option<&SequenceInfo>) -> SqlResult<SequenceParameters> {
        let ty = self.ty.unwrap_or(ty);
        let (low, high) =
            range(ty).ok_or_else(|| refused("sequence type must be smallint, integer, or bigint"))?;
        let increment = self.increment.or(old.map(|old| old.increment)).unwrap_or(1);
        if increment == 0 {
            return Err(refused("INCREMENT must not be zero"));
        }
        // A bound that was the limit of the old type becomes the limit of the new type.
        let was = old.filter(|old| old.ty.oid != ty.oid).and_then(|old| range(old.ty));
        let was_max = old.is_some_and(|old| was.is_some_and(|was| was.1 == old.max));
        let was_min = old.is_some_and(|old| was.is_some_and(|was| was.0 == old.min));
        let usual_max = if increment > 0 || was_max { high } else { -1 };
        let usual_min = if increment < 0 || was_min { low } else { 1 };
        let max = match self.max {
            Some(given) => given.unwrap_or(usual_max),
            None => old.filter(|_| !was_max).map_or(usual_max, |old| old.max),
        };
        let min = match self.min {
            Some(given) => given.unwrap_or(usual_min),
            None => old.filter(|_| !was_min).map_or(usual_min, |old| old.min),
        };
        for (word, bound) in [("MAXVALUE", max), ("MINVALUE", min)] {
            if !(low..=high).contains(&bound) {
                let ty = ty.name();
                return Err(refused(&format!(
                    "{word} ({bound}) is out of range for sequence data type {ty}"
                )));
            }
        }
        if min >= max {
            return Err(refused(&format!("MINVALUE ({min}) must be less than MAXVALUE ({max})")));
        }
        let usual_start = if increment > 0 { min } else { max };
        let start = self.start.or(old.map(|old| old.start)).unwrap_or(usual_start);
        refuse_outside("START", start, (min, max))?;
        let cache = self.cache.or(old.map(|old| old.cache)).unwrap_or(1);
        if cache < 1 {
            return Err(refused(&format!("CACHE ({cache}) must be greater than zero")));
        }
        let cycle = self.cycle.or(old.map(|old| old.cycle)).unwrap_or(false);
        Ok(SequenceParameters { ty, start, increment, min, max, cycle, cache })
    }
}

/// The parameters of a sequence after defaults have been applied.
struct SequenceParameters {
    ty: SqlType,
    start: i64,
    increment: i64,
    min: i64,
    max: i64,
    cycle: bool,
    cache: i64,
}

impl SequenceParameters {
    fn named(self, namespace: u32, name: String) -> NewSequence {
        let SequenceParameters { ty, start, increment, min, max, cycle, cache } = self;
        NewSequence { namespace, name, ty, start, increment, min, max, cycle, cache }
    }
}

/// Returns the minimum and maximum of an integer type, or `None` if sequences do not support the type.
pub(super) fn range(ty: SqlType) -> Option<(i64, i64)> {
    match ty.oid {
        oids::INT2 => Some((i64::from(i16::MIN), i64::from(i16::MAX))),
        oids::INT4 => Some((i64::from(i32::MIN), i64::from(i32::MAX))),
        oids::INT8 => Some((i64::MIN, i64::MAX)),
        _ => None,
    }
}

fn refuse_outside(word: &str, value: i64, (min, max): (i64, i64)) -> SqlResult<()> {
    if value < min {
        return Err(refused(&format!("{word} value ({value}) cannot be less than MINVALUE ({min})")));
    }
    if value > max {
        return Err(refused(&format!("{word} value ({value}) cannot be greater than MAXVALUE ({max})")));
    }
    Ok(())
}

/// Fails with 22023 if an identity column cannot have this type.
pub(super) fn check_identity_type(ty: SqlType) -> SqlResult<()> {
    match range(ty) {
        Some(_) => Ok(()),
        None => Err(refused("identity column type must be smallint, integer, or bigint")),
    }
}

impl Ddl<'_> {
    pub(super) async fn create_sequence(&mut self, create: &CreateSequence) -> SqlResult<()> {
        let (namespace, name) = self.creation_namespace_for(create.persistence, &create.name).await?;
        if self.is_taken(namespace, &name, create.if_not_exists)? {
            return Ok(());
        }
        let options = Options::of(&create.options)?;
        let new = options.apply(SqlType::INT8, None)?.named(namespace, name);
        let owner = self.new_owner(options.owner.flatten(), namespace, self.ctx.role()).await?;
        let sequence = self.db.catalog.create_sequence(self.txn, new).await?;
        if create.persistence == Persistence::Unlogged {
            self.mark_unlogged(sequence.oid, true).await?;
        }
        if let Some(restart) = options.restart.flatten() {
            refuse_outside("RESTART", restart, (sequence.min, sequence.max))?;
            self.db.catalog.sequences.restart_at(&sequence, Some(restart)).await?;
        }
        if let Some((table, n)) = owner {
            self.db.catalog.set_sequence_owned_by(self.txn, &sequence, table, n).await?;
        }
        Ok(())
    }

    pub(super) async fn alter_sequence(&mut self, alter: &AlterSequence) -> SqlResult<()> {
        let Some(sequence) = self.lock_sequence(&alter.name).await? else {
            if alter.if_exists {
                self.skip_missing(&alter.name);
                return Ok(());
            }
            return Err(sextant_query::bind::undefined_table(&alter.name));
        };
        self.change_sequence(&sequence, &Options::of(&alter.options)?).await
    }

    /// Applies new options to an existing sequence.
    pub(super) async fn change_sequence(
        &mut self,
        sequence: &SequenceInfo,
        options: &Options<'_>,
    ) -> SqlResult<()> {
        // No value may be drawn after the position is read.
        let sequence = &*self.lock_owned_sequence(sequence.oid).await?;
        let SequenceParameters { ty, start, increment, min, max, cycle, cache } =
            options.apply(sequence.ty, Some(sequence))?;
        let mut changed = SequenceInfo { ty, start, increment, min, max, cycle, cache, ..sequence.clone() };
        if let Some(owner) = options.owner {
            if self.identity_of(sequence).is_some() {
                let message = "cannot change ownership of identity sequence";
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            let role = self.view().owner_of(ObjectAddress::Relation(sequence.oid, 0));
            let owner = self.new_owner(owner, sequence.namespace, role).await?;
            changed.owner = owner.map(|(table, n)| (table, n as i16 + 1));
        }
        if !options.change_values() {
            return self.db.catalog.alter_sequence(self.txn, sequence, changed).await;
        }
        let at = match options.restart {
            Some(restart) => (restart.unwrap_or(start), false),
            None => self.db.catalog.sequence_position(sequence).await?,
        };
        refuse_outside("RESTART", at.0, (min, max))?;
        self.db.catalog.alter_sequence_with_position(self.txn, sequence, changed, at).await
    }

    /// Locks a sequence and returns its current definition, or `None` if it does not exist.
    pub(super) async fn lock_sequence(&mut self, name: &ObjectName) -> SqlResult<Option<Arc<SequenceInfo>>> {
        loop {
            let found = match self.find(name)? {
                None => return Ok(None),
                Some(Relation::Sequence(found)) => found,
                Some(other) => {
                    let message = format!("\"{}\" is not a sequence", other.name().1);
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                }
            };
            self.must_own(ObjectAddress::Relation(found.oid, 0))?;
            self.lock_oid(found.oid, TableLock::AccessExclusive).await?;
            match self.find(name)? {
                Some(Relation::Sequence(again)) if again.oid == found.oid => {
                    self.must_own(ObjectAddress::Relation(found.oid, 0))?;
                    return Ok(Some(again));
                }
                _ => {}
            }
        }
    }

    /// Locks a sequence that may have been found through its table, and returns its current definition.
    pub(super) async fn lock_owned_sequence(&mut self, oid: u32) -> SqlResult<Arc<SequenceInfo>> {
        self.lock_oid(oid, TableLock::AccessExclusive).await?;
        match self.view().relation(oid) {
            Some(Relation::Sequence(sequence)) => Ok(sequence.clone()),
            _ => Err(sextant_catalog::concurrent_ddl_error()),
        }
    }

    /// Returns the identity column that owns a sequence, if there is one.
    pub(super) fn identity_of(&mut self, sequence: &SequenceInfo) -> Option<(Arc<TableInfo>, usize)> {
        let (table, number) = sequence.owner?;
        let table = self.view().table(table).cloned()?;
        let n = usize::try_from(number - 1).ok()?;
        sequence.is_identity_of(table.columns.get(n)?).then_some((table, n))
    }

    /// Resolves OWNED BY to a table OID and a 0-based column number, for a sequence in `namespace` that `role` owns.
    async fn new_owner(
        &mut self,
        column: Option<&ObjectName>,
        namespace: u32,
        role: u32,
    ) -> SqlResult<Option<(u32, usize)>> {
        let Some(column) = column else { return Ok(None) };
        let Some((name, table)) = column.parts.split_last().filter(|(_, table)| !table.is_empty()) else {
            return Err(SqlError::syntax("invalid OWNED BY option")
                .hint("Specify OWNED BY table.column or OWNED BY NONE."));
        };
        let table = ObjectName { parts: table.to_vec(), at: column.at };
        let table = self.lock_with_check(&table, TableLock::AccessShare, |_, _| Ok(())).await?;
        super::refuse_materialized(&table)?;
        if self.view().owner_of(ObjectAddress::Relation(table.oid, 0)) != role {
            let message = "sequence must have same owner as table it is linked to";
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        if table.namespace != namespace {
            let message = "sequence must be in same schema as table it is linked to";
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        match table.column_position(name) {
            Some(n) => Ok(Some((table.oid, n))),
            None => {
                let message = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
                Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message))
            }
        }
    }

    /// Creates the sequence of a column of an existing table. It gets the owner of the table, and that role's default privileges.
    pub(super) async fn added_column_sequence(
        &mut self,
        table: &TableInfo,
        column: &NewColumn,
        options: &[SequenceOption],
    ) -> SqlResult<(String, Arc<SequenceInfo>)> {
        let owner = self.view().owner_of(ObjectAddress::Relation(table.oid, 0));
        self.db.catalog.set_creating_role(self.txn, owner);
        let created = self.column_sequence(table.namespace, &table.name, column, options).await;
        self.db.catalog.set_creating_role(self.txn, self.ctx.role());
        created
    }

    /// Creates the sequence of a serial or identity column. Returns the `nextval` default expression and the sequence.
    pub(super) async fn column_sequence(
        &mut self,
        namespace: u32,
        table: &str,
        column: &NewColumn,
        options: &[SequenceOption],
    ) -> SqlResult<(String, Arc<SequenceInfo>)> {
        check_identity_type(column.ty)?;
        let options = Options::of(options)?;
        let (namespace, name) = match options.name {
            Some(name) => self.creation_namespace(name)?,
            None => (namespace, self.free_name(namespace, table, &column.name, "seq")),
        };
        self.require_create(namespace)?;
        self.is_taken(namespace, &name, false)?;
        // As in PostgreSQL, OWNED BY is checked, although the sequence then belongs to its own column.
        self.new_owner(options.owner.flatten(), namespace, self.ctx.role()).await?;
        let new = options.apply(column.ty, None)?.named(namespace, name);
        let sequence = self.db.catalog.create_sequence(self.txn, new).await?;
        Ok((format!("nextval('{}'::regclass)", sequence.oid), sequence))
    }

    /// Rewrites the defaults that refer to a sequence by name to use its OID, before the sequence is renamed or moved.
    pub(super) async fn reference_sequence_by_oid(&mut self, sequence: u32) -> SqlResult<()> {
        for edge in self.view().dependents(ObjectId::Relation(sequence)) {
            let ObjectId::Default(table, n) = edge.dependent else { continue };
            let Some(table) = self.view().table(table).cloned() else { continue };
            let Some(text) = table.columns[n].default.clone() else { continue };
            let by_number = self.binder()?.stored_expr_text(&stored_expr::parse_stored_expression(&text)?)?;
            if by_number != text {
                self.db.catalog.set_default(self.txn, &table, n, Some(by_number)).await?;
            }
        }
        Ok(())
    }
}

fn refused(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

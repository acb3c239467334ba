//! Warns of definitions that work in Sextant but that PostgreSQL rejects, also when it restores a dump. Release 0.2.0 accepted them, so
//! they remain valid.

use sextant_catalog::{
    CatalogSnapshot, Language, ParameterMode, PartitionBound, Property, RangeLimit, Relation, RoutineBody,
    RoutineInfo, TableInfo, is_temporary,
};
use sextant_session::{Notice, is_polymorphic};
use sextant_values::{SqlResult, cast, oids, sqlstate};

use super::Ddl;
use super::table::create::is_pseudo_type;

impl Ddl<'_> {
    /// Warns of the SET clauses of a routine that will make every call fail. Rejects a value that is too long, and a custom setting
    /// that the role may not store.
    pub(super) fn check_set_clauses(&mut self, clauses: &[(String, Option<String>)]) -> SqlResult<()> {
        clauses.iter().try_for_each(|(name, _)| self.check_custom_setting(name))?;
        let Some(settings) = self.ctx.settings() else { return Ok(()) };
        for (name, value) in clauses.iter().filter(|(_, value)| value.is_some()) {
            if let Err(error) = settings.check(name, value.as_deref()) {
                // A clause is stored as `name=value`.
                if error.sqlstate == sqlstate::PROGRAM_LIMIT || name.contains('=') {
                    return Err(error);
                }
                let message =
                    format!("calls of this routine will fail because of its SET clause: {}", error.message);
                self.notices.push(Notice::warning(message));
            }
        }
        Ok(())
    }

    /// Warns of what the transaction's catalog changes from index `first` on have made unportable.
    pub(super) fn warn_of_unportable_definitions(&mut self, first: usize, before: &CatalogSnapshot) {
        let view = self.view();
        for oid in self.db.catalog.changed_oids(self.txn, first, before) {
            if let Some((name, reason)) = objection(&view, oid)
                && objection(before, oid).is_none_or(|(_, old)| old != reason)
            {
                let message = format!("PostgreSQL cannot restore \"{name}\" from a dump, because {reason}");
                self.notices.push(Notice::warning(message));
            }
        }
    }
}

/// Returns the name of an object and the reason why PostgreSQL would reject it.
fn objection(view: &CatalogSnapshot, oid: u32) -> Option<(&str, &'static str)> {
    if let Some(routine) = view.routine(oid) {
        let name = if routine.is_callable() { &routine.name } else { routine.kind_name() };
        return Some((name, routine_objection(routine)?));
    }
    let relation = view.relation(oid).filter(|_| !is_temporary(view, oid))?;
    let reason = match relation {
        Relation::Table(table) => table_objection(view, table)?,
        Relation::View(own) if own.columns.iter().any(|column| is_pseudo_type(column.ty)) => {
            "a column has a pseudo-type"
        }
        Relation::Index(index) if index.columns.iter().any(|key| is_pseudo_type(key.ty)) => {
            "a key has a pseudo-type"
        }
        _ => return None,
    };
    Some((relation.name().1, reason))
}

fn table_objection(view: &CatalogSnapshot, table: &TableInfo) -> Option<&'static str> {
    let is_unlogged = |oid: u32| view.property(oid, 0, Property::Persistence).is_some();
    let mixes_persistence = match is_unlogged(table.oid) {
        true => view
            .referencing_foreign_keys(table.oid)
            .iter()
            .any(|(other, key)| key.parent == table.oid && !is_unlogged(other.oid)),
        false => table.foreign_keys.iter().any(|key| is_unlogged(key.parent)),
    };
    let differs = |parent: &TableInfo| has_other_domain(parent, table) || has_other_domain(table, parent);
    Some(match &table.partitioning {
        Some(_) if table.options.iter().any(|option| !option.starts_with("toast.")) => {
            "a partitioned table has storage parameters"
        }
        Some(by) if by.keys.iter().any(|key| is_pseudo_type(key.ty)) => "a key has a pseudo-type",
        Some(_)
            if table.foreign_keys.iter().any(|key| !key.valid)
                && !view.follows(sextant_values::PostgresVersion::V18) =>
        {
            "a partitioned table has a NOT VALID foreign key"
        }
        _ if has_value_after_infinity(table) => {
            "a partition bound has another value after MINVALUE or MAXVALUE"
        }
        _ if mixes_persistence => "a permanent table references an unlogged one",
        _ if view.parents_of(table).iter().any(|parent| differs(parent)) => {
            "a column and its parent's column differ in their domain"
        }
        _ => return None,
    })
}

fn has_value_after_infinity(table: &TableInfo) -> bool {
    use RangeLimit::{At, Greatest, Least};
    let Some(PartitionBound::Range(from, to)) = table.partition_of.as_ref().map(|of| &of.bound) else {
        return false;
    };
    from.windows(2)
        .chain(to.windows(2))
        .any(|pair| matches!(pair, [Least, At(_) | Greatest] | [Greatest, At(_) | Least]))
}

/// Whether a column of `table` has a domain that the column of that name in `other` lacks.
fn has_other_domain(table: &TableInfo, other: &TableInfo) -> bool {
    table.live_columns().any(|(_, column)| {
        let Some(domain) = column.declared.as_ref().filter(|info| info.domain().is_some()) else {
            return false;
        };
        other
            .column_position(&column.name)
            .is_some_and(|n| other.columns[n].declared.as_ref().is_none_or(|own| own.oid != domain.oid))
    })
}

fn routine_objection(routine: &RoutineInfo) -> Option<&'static str> {
    if let (Some(own), [from, to]) = (routine.cast(), &routine.parameters[..]) {
        let is_plain = [from.of, to.of]
            .iter()
            .all(|side| side.oid == side.ty.oid && !side.ty.is_string() && !side.ty.is_array());
        if is_plain && cast::context(from.of.ty, to.of.ty).is_some() {
            return Some("it has a built-in cast between these types");
        }
        return (own.is_same && from.of.ty.len() != to.of.ty.len())
            .then_some("the types are not physically compatible");
    }
    if matches!(routine.body, RoutineBody::Statements(..))
        && routine.inputs().any(|one| is_polymorphic(one.of.ty))
    {
        return Some("a function with an unquoted body has a polymorphic parameter");
    }
    let mut after_default = routine.parameters.iter().skip_while(|one| one.default.is_none());
    if routine.is_procedure && after_default.any(|one| one.way == ParameterMode::Out) {
        return Some("an OUT parameter follows one with a default");
    }
    let is_sql = routine.language == Language::Sql && routine.is_callable() && routine.aggregate().is_none();
    (is_sql && routine.inputs().any(|one| one.of.oid == oids::RECORD))
        .then_some("a SQL function has a parameter of type record")
}

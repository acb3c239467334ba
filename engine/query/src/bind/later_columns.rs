//! The columns that PostgreSQL 16 and 17 added to the catalogs. A session that reports version 17 can name them. `*` does not list
//! them, so that a view of a catalog has the same columns in every session.

use sextant_values::cast::Context;
use sextant_values::{Datum, SqlResult, SqlType};

use super::{Binder, Scope, TypedExpr};

/// How a column is computed.
#[derive(Clone, Copy)]
enum LaterValue {
    /// The column was renamed from this one.
    Renamed(&'static str),
    Text(Option<&'static str>),
    Bool(bool),
    /// An option of the row's role membership.
    MembershipOption(&'static str),
}

const COLUMNS: [(&str, &str, LaterValue); 16] = {
    use LaterValue::{Bool, MembershipOption, Renamed, Text};
    [
        ("pg_auth_members", "inherit_option", MembershipOption("inherit")),
        ("pg_auth_members", "set_option", MembershipOption("set")),
        ("pg_collation", "collicurules", Text(None)),
        ("pg_collation", "colllocale", Renamed("colliculocale")),
        ("pg_database", "dathasloginevt", Bool(false)),
        ("pg_database", "daticurules", Text(None)),
        ("pg_database", "datlocale", Renamed("daticulocale")),
        ("pg_replication_slots", "conflicting", Bool(false)),
        ("pg_replication_slots", "failover", Bool(false)),
        ("pg_replication_slots", "invalidation_reason", Text(None)),
        ("pg_replication_slots", "synced", Bool(false)),
        ("pg_stat_subscription", "worker_type", Text(Some("apply"))),
        ("pg_subscription", "subfailover", Bool(false)),
        ("pg_subscription", "suborigin", Text(Some("any"))),
        ("pg_subscription", "subpasswordrequired", Bool(true)),
        ("pg_subscription", "subrunasowner", Bool(true)),
    ]
};

impl Binder<'_> {
    /// Binds a name that no column in scope has, if it is one of the later columns.
    pub(super) fn later_catalog_column(
        &mut self,
        (table, name): (Option<&str>, &str),
        scope: &Scope,
    ) -> Option<SqlResult<TypedExpr>> {
        let (relation, _, value) = COLUMNS.into_iter().find(|(_, own, _)| *own == name)?;
        let oid = sextant_system_views::find(None, relation)
            .filter(|_| self.is_in_stored_text() || self.ctx.reports_version_17())?
            .oid;
        let item = scope
            .columns
            .iter()
            .find(|column| column.item_oid == oid && table.is_none_or(|table| column.table_alias == table))?;
        let column = |name: &str| {
            scope.resolve_column(Some(&item.table_alias), name).ok().map(|n| scope.column_ref(n))
        };
        Some(match value {
            LaterValue::Renamed(earlier) => Ok(column(earlier)?),
            LaterValue::Text(text) => {
                Ok(TypedExpr::constant(text.map_or(Datum::Null, Datum::text), SqlType::TEXT))
            }
            LaterValue::Bool(truth) => Ok(TypedExpr::bool_constant(truth)),
            LaterValue::MembershipOption(option) => self.call(
                "_membership_option",
                vec![column("roleid")?, column("member")?, TypedExpr::text_constant(option)],
            ),
        })
    }

    /// Refers to column `n` of the scope with the type that it has in the version that the session reports.
    pub(super) fn column_in_reported_version(&mut self, scope: &Scope, n: usize) -> SqlResult<TypedExpr> {
        let (column, value) = (&scope.columns[n], scope.column_ref(n));
        // PostgreSQL 16 turned this boolean into the letter `t`, `f` or `p`.
        let is_retyped = column.name == "substream"
            && !self.is_in_stored_text()
            && self.ctx.reports_version_17()
            && sextant_system_views::find(None, "pg_subscription")
                .is_some_and(|of| of.oid == column.item_oid);
        if !is_retyped {
            return Ok(value);
        }
        let text = self.coerce(value, SqlType::TEXT, Context::Explicit)?;
        self.coerce(text, SqlType::CHAR, Context::Explicit)
    }
}

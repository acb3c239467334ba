//! The context of expression evaluation.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, NameResolver, ObjectAddress, PrivilegeSet, Relation};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult};

use crate::rel::CorrelatedSubquery;
use crate::{HashedInListCache, SubquerySlot};

/// The context of expression evaluation: everything an expression can read besides its input row.
#[derive(Clone)]
pub struct EvalCx<'a> {
    pub db: Option<&'a OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub params: &'a [Datum],
    /// The results of the statement's uncorrelated subqueries.
    pub subquery_results: &'a [SubquerySlot],
    /// The outer references of the correlated subquery being run.
    pub outer_values: &'a [Datum],
    /// The cached results of correlated subqueries.
    pub subplan_cache: Option<&'a dyn SubplanResults>,
    /// The lookup of catalog object names.
    pub name_resolver: NameResolver<'a>,
}

/// The results that a running statement has cached. The executor implements this trait.
pub trait SubplanResults: Sync {
    /// Returns the result of a correlated subquery for these arguments, if it is cached and still valid.
    ///
    /// `field` is given if only that field of the result is read, as in `SET (a, b) = (SELECT ...)`. One run of a
    /// volatile subquery then serves each field once.
    fn answer(&self, query: &Arc<CorrelatedSubquery>, args: &[Datum], field: Option<usize>) -> Option<Datum>;

    /// Returns the hashed IN lists of the statement.
    fn value_sets(&self) -> &HashedInListCache;
}

impl<'a> EvalCx<'a> {
    #[inline]
    pub fn new(db: &'a OpenDatabase, ctx: &'a SessionContext, params: &'a [Datum]) -> EvalCx<'a> {
        EvalCx { db: Some(db), params, ..EvalCx::detached(ctx) }
    }

    /// Creates a context without a database, for expressions that read only their input row.
    #[inline]
    pub fn detached(ctx: &'a SessionContext) -> EvalCx<'a> {
        EvalCx {
            db: None,
            ctx,
            params: &[],
            subquery_results: &[],
            outer_values: &[],
            subplan_cache: None,
            name_resolver: ctx.name_resolver(),
        }
    }

    /// Returns this context with names resolved in the catalog snapshot `view`.
    pub fn with_view(self, view: &'a CatalogSnapshot) -> EvalCx<'a> {
        EvalCx { name_resolver: self.ctx.names_in(Some(view)), ..self }
    }

    /// Returns the settings for converting values to and from text.
    #[inline]
    pub fn format_context(&self) -> FormatContext<'_> {
        self.ctx.formatting(&self.name_resolver)
    }

    /// Returns the statement's catalog snapshot.
    pub fn catalog_snapshot(&self) -> SqlResult<Arc<CatalogSnapshot>> {
        match self.ctx.catalog_snapshot() {
            Some(view) => Ok(view.clone()),
            None => Ok(self.db()?.catalog.view(None)),
        }
    }

    /// Returns the catalog snapshot that system relations show. Functions that describe the objects listed
    /// there must use it too.
    pub fn visible_catalog(&self) -> SqlResult<Arc<CatalogSnapshot>> {
        self.ctx.catalog_at_snapshot().map_or_else(|| self.catalog_snapshot(), |view| Ok(view.clone()))
    }

    /// Runs `describe` with [`EvalCx::visible_catalog`] as the statement's catalog, so that a definition and the names in it match.
    pub fn with_visible_catalog<T>(&self, describe: impl FnOnce(&EvalCx<'_>) -> T) -> T {
        let Some(view) = self.ctx.catalog_at_snapshot() else { return describe(self) };
        let ctx = self.ctx.with_catalog(view.clone());
        describe(&EvalCx { db: self.db, ..EvalCx::detached(&ctx) })
    }

    /// Fails with 42501 unless the current role has one of these privileges on a routine or sequence. Statements are checked when
    /// they are bound; this also covers the expressions that DDL and PL/pgSQL evaluate.
    pub(crate) fn require_privilege(&self, on: ObjectAddress, any_of: PrivilegeSet) -> SqlResult<()> {
        let (Some(db), role) = (self.db, self.ctx.role()) else { return Ok(()) };
        let check = |view: &CatalogSnapshot| {
            let is_known = || match on {
                ObjectAddress::Relation(oid, _) => {
                    matches!(view.relation(oid), Some(Relation::Sequence(one)) if !view.is_identity_sequence(one))
                }
                _ => true,
            };
            match view.is_superuser(role)
                || !(view.privileges_on(role, on) & any_of).is_empty()
                || !is_known()
            {
                true => Ok(()),
                false => Err(view.permission_denied(on)),
            }
        };
        self.name_resolver.catalog_snapshot().map_or_else(|| check(&db.catalog.view(None)), check)
    }

    pub fn db(&self) -> SqlResult<&'a OpenDatabase> {
        self.db.ok_or_else(|| {
            SqlError::unsupported(
                "a function that reads the session or the database, in an index or partition key,",
            )
        })
    }
}

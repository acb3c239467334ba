//! Derives the collations of expressions: explicit (COLLATE), implicit and conflicting.
//!
//! The collation is part of a value's type. An expression with several inputs takes the explicit collation if there is one, and
//! otherwise a non-default implicit one. If implicit collations conflict, the result is indeterminate, which is an error only when
//! text is compared with it.

use sextant_catalog::stored_expr::{collation_oid_in_name, is_derived_collation};
use sextant_catalog::{
    CatalogSnapshot, FIRST_USER_OID, LocalName, NameResolver, PG_CATALOG, is_name_type, undefined_collation,
};
use sextant_parser::ast;
use sextant_parser::ast::SourcePosition;
use sextant_session::SessionContext;
use sextant_values::collation::{DEFAULT_COLLATION, known};
use sextant_values::{Collation, Datum, SqlError, SqlResult, SqlType, TextOrder, oids, sqlstate};

use super::expr::constant;
use super::{Binder, Scope, TypedExpr};

/// `42P21`: conflicting collations.
const MISMATCH: &str = "42P21";
/// `42P22`: the collation for a comparison is indeterminate.
const INDETERMINATE: &str = "42P22";

/// The collation derived from several input values.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct DerivedCollation {
    pub(super) collation: Collation,
    /// The position of the COLLATE clause, if the collation is explicit.
    explicit: Option<SourcePosition>,
}

impl DerivedCollation {
    /// Applies this collation to a function's result type, unless that type already has a non-default
    /// collation.
    pub(super) fn apply_to(self, result: SqlType) -> SqlType {
        if self.collation.oid != 0 && result.collation.is_default() {
            result.with_collation(self.collation)
        } else {
            result
        }
    }
}

/// Looks up a collation in the named schema, or else along the search path.
pub fn find_collation(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    name: &ast::ObjectName,
) -> SqlResult<Collation> {
    let names = ctx.names_in(None);
    let names = if is_derived_collation(name) { names.for_stored_text() } else { names };
    lookup_collation(view, ctx, name, names.local_name(&name.parts)?)
}

/// Like [`find_collation`], for a name that has been converted to `local`.
pub(super) fn lookup_collation(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    name: &ast::ObjectName,
    local: LocalName<'_>,
) -> SqlResult<Collation> {
    if let Some(oid) = collation_oid_in_name(name) {
        return view.collation(oid);
    }
    let (schema, bare) = (local.schema(), local.name());
    let undefined = || undefined_collation(&sextant_catalog::identifiers::display_name(name));
    let known = |oid: u32| match oid {
        DEFAULT_COLLATION => Ok(Collation { oid: DEFAULT_COLLATION, order: view.default_collation().order }),
        oid => view.collation(oid),
    };
    let namespaces: Vec<u32> = match schema {
        Some(schema) => {
            let found = ctx.schema_oid_by_name(view, schema)?;
            vec![found.ok_or_else(|| {
                SqlError::new(sqlstate::INVALID_SCHEMA, format!("schema \"{schema}\" does not exist"))
            })?]
        }
        None => std::iter::once(PG_CATALOG).chain(ctx.permanent_search_path(view)).collect(),
    };
    for namespace in namespaces {
        if namespace == PG_CATALOG
            && let Some(found) = known::by_name(bare).filter(|found| view.follows(found.first_version()))
        {
            return known(found.oid);
        }
        if let Some(made) = view.find_collation(namespace, bare) {
            return made.resolve();
        }
    }
    Err(undefined())
}

fn indeterminate(what: &str) -> SqlError {
    let message = format!("could not determine which collation to use for {what}");
    SqlError::new(INDETERMINATE, message).hint("Use the COLLATE clause to set the collation explicitly.")
}

/// Substring search functions, which do not support nondeterministic collations.
const SUBSTRING_SEARCH_FUNCTIONS: [&str; 6] =
    ["strpos", "position", "replace", "split_part", "string_to_array", "starts_with"];

impl Binder<'_> {
    /// Binds `arg COLLATE name`. `at` is the position of the COLLATE keyword.
    pub(super) fn collate(
        &mut self,
        (arg, at): (&ast::Expr, SourcePosition),
        name: &ast::ObjectName,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let typed = self.expr(arg, scope)?;
        // An untyped literal under COLLATE still takes its type from the context. The exception is an index
        // expression or partition key (bound without a database), where the literal is text so that existing
        // keys stay valid.
        let is_open = typed.ty.oid == oids::UNKNOWN && self.db.is_some();
        let typed = if is_open { typed } else { self.unknown_to_text(typed)? };
        if !is_open && !typed.ty.is_collatable() {
            return Err(self.with_position(self.not_collatable_error(typed.ty), at));
        }
        let collation = self.collation_named(name).map_err(|error| self.with_position(error, at))?;
        self.note_in(|notes| _ = notes.collations.insert(name.at.0, collation.oid));
        let explicit = if is_derived_collation(name) { typed.explicit } else { Some(at) };
        Ok(TypedExpr { ty: SqlType { collation, ..typed.ty }, explicit, ..typed })
    }

    /// Resolves a collation name. Inside a view, the name resolves as it did when the view was created.
    pub(super) fn collation_named(&self, name: &ast::ObjectName) -> SqlResult<Collation> {
        let local = self.local_name(name)?;
        if let Some(meant) = self.recorded_collation(local) {
            return self.catalog_snapshot.collation(meant);
        }
        let found = lookup_collation(&self.catalog_snapshot, self.ctx, name, local).or_else(|error| {
            self.catalog_snapshot.collation(self.renamed_collation(name, local).ok_or(error)?)
        })?;
        if found.oid >= FIRST_USER_OID {
            self.note_type(local.schema(), local.name(), found.oid);
        }
        Ok(found)
    }

    pub fn not_collatable_error(&self, ty: SqlType) -> SqlError {
        let message = format!("collations are not supported by type {}", self.type_display_name(ty));
        SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
    }

    /// Binds `COLLATION FOR (arg)`, which returns the collation's name, quoted if necessary.
    pub(super) fn collation_for(&mut self, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let Ok([arg]) = <[TypedExpr; 1]>::try_from(args) else {
            return Err(self.undefined_function("pg_collation_for", &[]));
        };
        let ty = if arg.explicit.is_some() { self.unknown_to_text(arg)?.ty } else { arg.ty };
        if ty.oid == oids::UNKNOWN {
            return Ok(constant(Datum::Null, SqlType::TEXT));
        }
        if !ty.is_collatable() {
            return Err(self.not_collatable_error(ty));
        }
        let name = match ty.collation {
            Collation::INDETERMINATE => Datum::Null,
            Collation { oid: 0, .. } if is_name_type(ty) => Datum::text("\"C\""),
            Collation { oid: 0, .. } => Datum::text("\"default\""),
            Collation { oid, .. } => {
                let names = NameResolver::new(Some(&self.catalog_snapshot), &self.ctx.session().search_path);
                names.collation_display_name(oid).map_or(Datum::Null, Datum::text)
            }
        };
        Ok(constant(name, SqlType::TEXT))
    }

    /// Derives the common collation of several values. Fails with 42P21 if explicit collations conflict.
    pub(super) fn common_collation<'t>(
        &self,
        all: impl IntoIterator<Item = &'t TypedExpr>,
    ) -> SqlResult<DerivedCollation> {
        let mut found = DerivedCollation::default();
        for typed in all {
            let (own, collation) = (self.implicit_collation(typed.ty), found.collation);
            match (found.explicit, typed.explicit) {
                (Some(_), Some(at)) if own.oid != collation.oid => {
                    let name = |oid| {
                        self.catalog_snapshot.collation_name(oid).map_or_else(String::new, |(_, name)| name)
                    };
                    let message = format!(
                        "collation mismatch between explicit collations \"{}\" and \"{}\"",
                        name(collation.oid),
                        name(own.oid)
                    );
                    return Err(self.with_position(SqlError::new(MISMATCH, message), at));
                }
                (Some(_), _) => {}
                (None, Some(_)) => found = DerivedCollation { collation: own, explicit: typed.explicit },
                (None, None) if own.oid == 0 || own.oid == collation.oid => {}
                (None, None) if collation == Collation::INDETERMINATE => {}
                (None, None) if collation.is_default() || own == Collation::INDETERMINATE => {
                    found.collation = own;
                }
                (None, None) if own.is_default() => {}
                (None, None) => {
                    let error = self.implicit_mismatch(collation, own);
                    *self.disagreement.borrow_mut() = Some(self.with_position(error, typed.at));
                    found.collation = Collation::INDETERMINATE;
                }
            }
        }
        Ok(found)
    }

    /// Returns the implicit collation that a value of this type contributes to an expression. The type `name` has the collation
    /// "C" in every database. That rule is not applied to index expressions and partition keys, which are bound without a
    /// database, so that their stored keys keep their order.
    pub(super) fn implicit_collation(&self, ty: SqlType) -> Collation {
        let is_linguistic =
            || self.db.is_some() && !self.catalog_snapshot.default_collation().order.is_byte_order();
        if ty.collation.oid == 0 && is_name_type(ty) && is_linguistic() { Collation::C } else { ty.collation }
    }

    /// Returns the type, with its collation resolved, in which values are compared and sorted. Fails with 42P22 if the collation
    /// is indeterminate.
    ///
    /// Strings in `jsonb` follow the database's collation, and `"char"` is ordered by its byte. Index keys of both types are
    /// ordered by their text's bytes, so the planner uses such an index for equality only.
    pub(crate) fn comparison_type(&self, ty: SqlType) -> SqlResult<SqlType> {
        let order = match ty.element().unwrap_or(ty).oid {
            oids::JSONB => self.catalog_snapshot.default_collation().order,
            oids::CHAR => TextOrder::SINGLE_BYTE,
            _ => return self.with_default_collation(ty),
        };
        Ok(SqlType { collation: Collation { oid: 0, order }, ..ty })
    }

    /// Applies the database's default collation to a text type that has no other. Fails with 42P22 if the collation is
    /// indeterminate.
    pub(crate) fn with_default_collation(&self, ty: SqlType) -> SqlResult<SqlType> {
        if ty.collation.oid == 0 {
            let default = self.catalog_snapshot.default_collation();
            let is_its = !default.order.is_byte_order() && ty.is_collatable() && !is_name_type(ty);
            return Ok(if is_its { ty.with_collation(default) } else { ty });
        }
        if ty.collation == Collation::INDETERMINATE {
            return Err(indeterminate("string comparison"));
        }
        Ok(ty)
    }

    /// Like `comparison_type`, for sort and grouping keys. If implicit collations conflict, fails with 42P21 and names them.
    pub(super) fn sort_key_type(&self, ty: SqlType) -> SqlResult<SqlType> {
        let disagreement = self.disagreement.borrow();
        match &*disagreement {
            Some(error) if ty.collation == Collation::INDETERMINATE => Err(error.clone()),
            _ => self.comparison_type(ty),
        }
    }

    fn implicit_mismatch(&self, a: Collation, b: Collation) -> SqlError {
        let name = |of: Collation| {
            self.catalog_snapshot.collation_name(of.oid).map_or_else(String::new, |(_, name)| name)
        };
        let message =
            format!("collation mismatch between implicit collations \"{}\" and \"{}\"", name(a), name(b));
        SqlError::new(MISMATCH, message)
            .hint("You can choose the collation by applying the COLLATE clause to one or both expressions.")
    }

    /// Returns the type in which values are compared for equality.
    pub(super) fn equality_type(&self, ty: SqlType) -> SqlResult<SqlType> {
        self.comparison_type(ty).map(SqlType::for_equality_comparison)
    }

    /// Returns the types in which grouping or DISTINCT columns are compared for equality.
    pub(super) fn equality_types(&self, types: &[SqlType]) -> SqlResult<Vec<SqlType>> {
        types.iter().map(|ty| self.sort_key_type(*ty).map(SqlType::for_equality_comparison)).collect()
    }

    /// Returns the collation that a function is called with, or an error if the function cannot use it.
    pub(super) fn collation_of_call(
        &self,
        function: &str,
        collated: DerivedCollation,
    ) -> SqlResult<Collation> {
        if collated.collation == Collation::INDETERMINATE {
            return match function {
                "upper" | "lower" | "initcap" => Err(indeterminate(&format!("{function}() function"))),
                _ => Ok(Collation::NONE),
            };
        }
        if SUBSTRING_SEARCH_FUNCTIONS.contains(&function) {
            reject_nondeterministic(collated.collation, "substring searches")?;
        }
        let maps_case = matches!(function, "upper" | "lower" | "initcap");
        Ok(if maps_case {
            self.catalog_snapshot.case_collation(collated.collation)
        } else {
            collated.collation
        })
    }

    /// Rejects pattern matching with a nondeterministic collation and, except for LIKE, with an indeterminate one. Returns the
    /// collation if it affects the match.
    pub(super) fn check_pattern(&self, operator: &str, args: &[&TypedExpr]) -> SqlResult<Collation> {
        let collation = self.common_collation(args.iter().copied())?.collation;
        let what = match operator {
            "~~" => "LIKE",
            "~~*" => "ILIKE",
            _ => "regular expressions",
        };
        if collation == Collation::INDETERMINATE {
            return match what {
                "LIKE" => Ok(Collation::NONE),
                "ILIKE" => Err(indeterminate("ILIKE")),
                _ => Err(indeterminate("regular expression")),
            };
        }
        reject_nondeterministic(collation, what)?;
        if operator == "~~*" {
            return Ok(self.catalog_snapshot.case_collation(collation));
        }
        let has_classes = !operator.starts_with("~~") && collation.has_ascii_classes();
        Ok(if has_classes { collation } else { Collation::NONE })
    }

    /// Derives the collation of a set operation's column. Fails with 42P21 if the collations conflict and the operation compares
    /// rows.
    pub(super) fn collation_of_columns(
        &self,
        a: SqlType,
        b: SqlType,
        compares: bool,
    ) -> SqlResult<Collation> {
        let side = |ty| constant(Datum::Null, ty);
        let collation = self.common_collation(&[side(a), side(b)])?.collation;
        if collation != Collation::INDETERMINATE || !compares {
            return Ok(collation);
        }
        Err(self.implicit_mismatch(a.collation, b.collation))
    }
}

fn reject_nondeterministic(collation: Collation, what: &str) -> SqlResult<()> {
    if collation.order.is_deterministic() {
        return Ok(());
    }
    let message = format!("nondeterministic collations are not supported for {what}");
    Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
}

impl TypedExpr {
    /// Returns this expression with the collation derived from its inputs.
    pub(super) fn collated(self, with: DerivedCollation) -> TypedExpr {
        let ty = self.ty.with_collation(with.collation);
        let explicit = with.explicit.filter(|_| ty.is_collatable());
        TypedExpr { ty, explicit, ..self }
    }
}

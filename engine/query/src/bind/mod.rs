//! The binder (parse analysis): resolves names and operators, types every expression and infers parameter types. It produces the
//! logical tree ([`Rel`]) that the planner turns into a plan.
//!
//! | module | binds |
//! | --- | --- |
//! | `expr`, `predicate`, `operator`, `call` | expressions |
//! | `array` | array and row constructors, subscripts and field selection |
//! | `coerce` | casts, and the types of literals and parameters |
//! | `collation` | collations |
//! | `from`, `select`, `query`, `set`, `with`, `recursive` | queries |
//! | `known_result` | operations that a constant operand decides |
//! | `subquery` | subqueries in expressions, and row comparisons |
//! | `outer_refs` | references to columns of enclosing queries |
//! | `presence` | whole-row references on the nullable side of outer joins |
//! | `set_returning` | set-returning functions |
//! | `routine`, `procedure_call`, `arguments`, `inline_body`, `declarations`, `variables` | calls of user-defined routines, and the variables inside them |
//! | `inline_scalar`, `inline_set` | SQL functions whose bodies replace their calls |
//! | `deprecated` | exports of earlier releases |
//! | `routine_code`, `routine_step`, `key_body` | compiled routines, their instructions, and their use in index and partition keys |
//! | `overload` | the choice between built-in and user-defined functions of one name |
//! | `body` | SQL-standard function bodies |
//! | `aggregate`, `grouping`, `window`, `frame` | aggregates, GROUP BY and window functions |
//! | `user_aggregate`, `user_cast` | user-defined aggregates and casts |
//! | `locking` | FOR UPDATE and the other locking clauses |
//! | `insert`, `conflict` | INSERT and ON CONFLICT |
//! | `instead_of` | writes to views with INSTEAD OF triggers |
//! | `dml`, `merge`, `assign` | UPDATE and DELETE; MERGE; SET lists |
//! | `assigned_constants` | constants that do not fit their columns |
//! | `partition` | scans of and writes to partitioned tables |
//! | `late` | tables that are locked and bound when a row first needs them |
//! | `trigger`, `system_trigger` | triggers |
//! | `constraints` | generated columns, CHECK constraints and index expressions |
//! | `virtual_columns` | generated columns that are computed when they are read |
//! | `system_relations` | the version of PostgreSQL whose system relations a name refers to |
//! | `alter` | expressions that ALTER TABLE evaluates for existing rows |
//! | `rule` | actions of rules (CREATE RULE) |
//! | `view`, `view_stack`, `below_views`, `view_rows` | writes through views, and reads of views |
//! | `deparse_notes` | annotations for deparsing a definition |
//! | `redefine` | stored definitions whose text must change, as for RENAME VALUE |
//! | `notation`, `key_text` | the parts of a new definition that are stored in an unambiguous form |
//! | `column_aliases` | column alias lists, and the columns that their names stand for |
//! | `operands` | identifies the operands in a stored text, and wraps them |
//! | `used_columns` | the columns on which a stored expression or rule depends |
//! | `local_names` | the check that a name does not refer to another database |
//! | `renamed` | the former names that a prepared statement may still use |
//! | `retype` | stored expressions that read a column whose type changes |
//! | `domain` | domain constraints |
//! | `types` | type names and user-defined types |
//! | `foreign_keys` | foreign key checks and actions |
//! | `privileges` | the privileges that a statement requires |
//! | `policy` | row-level security |
//! | `verify` | stored definitions, for `sextant check` |

mod aggregate;
mod alter;
mod arguments;
mod array;
mod assign;
mod assigned_constants;
mod below_views;
mod body;
mod call;
mod catalog_writes;
mod client_result;
mod coerce;
mod collation;
mod column_aliases;
mod conflict;
mod constraints;
mod declarations;
pub(crate) mod declared;
mod deparse_notes;
mod deprecated;
mod depth;
mod dml;
mod domain;
pub mod expr;
mod extension;
mod foreign_keys;
mod foreign_table;
mod frame;
mod from;
mod grouping;
mod implied_operator;
mod inline_body;
mod inline_scalar;
mod inline_set;
mod insert;
mod instead_of;
mod key_body;
mod key_text;
mod known_result;
mod late;
mod local_names;
mod locking;
mod masking_rule;
mod merge;
mod named;
mod notation;
mod operands;
mod operator;
mod outer_refs;
mod overload;
mod parameter_values;
mod partition;
mod past_policy;
mod policy;
mod predicate;
mod presence;
mod privileges;
mod procedure_call;
mod query;
mod recursive;
mod redefine;
mod renamed;
mod returning;
mod retype;
mod routine;
mod routine_code;
mod routine_step;
mod row_fields;
mod row_filter;
mod row_type_uses;
mod rule;
mod rule_names;
mod scope;
mod select;
mod set;
mod set_returning;
mod sql_json;
pub mod subquery;
mod system_columns;
mod system_relations;
mod system_trigger;
mod table_constructs;
mod trigger;
mod types;
mod used_columns;
mod user_aggregate;
mod user_cast;
mod value_domain;
mod variables;
mod verify;
mod view;
mod view_rows;
mod view_stack;
mod virtual_columns;
mod volatile_conditions;
mod window;
mod with;
mod write_guards;
mod xml;

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

pub use assigned_constants::AssignedConstants;
pub(crate) use below_views::RULE_BASE_ALIAS;
pub use collation::find_collation;
pub use conflict::{OnConflict, deferrable_arbiter_error, no_arbiter_error};
pub use constraints::{BoundCheck, PartitionAncestor, PartitionConstraint, RowConstraints};
pub(crate) use deparse_notes::{DeparseNotes, from_item_position, type_key};
pub use deprecated::*;
pub use dml::{BoundDelete, BoundUpdate, TargetRowSource};
pub use foreign_keys::{
    ForeignKeyCache, ForeignKeyGraph, ForeignKeyLink, LinkId, TableForeignKeys, are_key_compatible,
    as_integer,
};
pub use insert::{BoundInsert, InsertSource, resolve_column_positions};
pub use instead_of::BoundInsteadOfDml;
pub use late::LateBound;
pub use merge::{BoundMerge, MergeAction, MergeWhenClause, SourcePresence};
pub use partition::LeafTables;
pub use policy::{PolicyCheck, RowSecurityChecks};
pub(crate) use predicate::mixes_bpchar_and_citext;
pub(crate) use privileges::extension_function_oid;
pub use redefine::{DefinitionEdit, DefinitionEditor};
pub use returning::Returning;
pub use routine::params_to_columns;
pub use routine_code::{body_text, call_types, guards, set_polymorphic_domains, variables_in_frame};
pub use routine_step::needs_no_conversion;
pub use rule::rule_variables;
pub(crate) use rule::{ASSIGNMENT_CAST, RULE_AUTHOR_PREFIX, RULE_RETURNING_ALIAS, RULE_ROWS_ALIAS};
use sextant_catalog::{
    CatalogSnapshot, LocalName, ObjectAddress, Relation, TableInfo, TypeInfo, ViewInfo, identifiers, limits,
};
pub use sextant_expr::SortKey;
pub use sextant_expr::rel::{
    AggregateCall, AggregateSupportCall, Cte, Frame, FrameEdge, FrameOffset, JoinKind, LockMark,
    LockMarkKind, RangeOffsetExprs, Rel, RowLocking, SetOperation, Subquery, SubqueryKind, UserAggregate,
    UserAggregateFunctions, WindowCall, WindowGroup, WorkingTable,
};
use sextant_expr::{EvalCx, Expr, FunctionScanItem};
pub use sextant_functions::SystemTrigger;
use sextant_parser::ast;
use sextant_parser::ast::SourcePosition;
pub use sextant_plpgsql::unassigned_record_error;
pub use sextant_session::parse::{bound_column_name, char_position, implied_column_name};
use sextant_session::{Column, OpenDatabase, SessionContext};
pub use sextant_session::{
    TransitionTable, ValueDomain, VariableScope as VariableNames, VariableType, VariableUse, Variables,
    is_polymorphic,
};
use sextant_tables::txn::TableLock;
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;
use sextant_values::{RowShape, SqlError, SqlResult, SqlType, sqlstate};
pub use system_columns::{is_system_column, may_mention_system_columns};
pub use trigger::{BoundTrigger, TriggerAction, Triggers};
pub use types::{ResolvedType, lookup_type, undefined_type};
pub(crate) use used_columns::{expression_uses, rule_uses};
pub use variables::{is_record_error, passes_transition_rows};
pub use view_rows::view_columns;
pub(crate) use view_stack::ViewStack;
pub use with::BoundModifyingCte;

/// An expression with its type. String literals, NULL and parameters start with type unknown until their context assigns one.
#[derive(Debug, Clone)]
pub struct TypedExpr {
    pub expr: Expr,
    pub ty: SqlType,
    /// The start of the expression in the statement text, if it appears there.
    at: Option<SourcePosition>,
    /// The position of the COLLATE clause, if the collation is explicit.
    explicit: Option<SourcePosition>,
    /// The syntax node that produced the value, and the OID of that node's type. Set only while deparse
    /// annotations are collected.
    node: Option<(operands::NodeKey, u32)>,
    domain: ValueDomain,
    /// For the whole row of a FROM item with column aliases, the names by which the query selects its fields.
    pub(crate) column_aliases: Option<Arc<Vec<String>>>,
}

impl TypedExpr {
    pub fn new(expr: Expr, ty: SqlType) -> TypedExpr {
        TypedExpr {
            expr,
            ty,
            at: None,
            explicit: None,
            node: None,
            domain: ValueDomain::Unknown,
            column_aliases: None,
        }
    }
}

/// A column that is visible to name resolution.
#[derive(Debug, Clone)]
pub struct ScopeColumn {
    /// The table's alias or name.
    pub table_alias: String,
    pub name: String,
    pub ty: SqlType,
    pub table_oid: u32,
    pub attnum: i16,
    /// The OID of the relation or composite type whose rows the FROM item returns. It is 0 for a subquery, a CTE or an aliased join.
    pub(crate) item_oid: u32,
    /// Whether the column is excluded from `*` and found only by a qualified name, like an input column that JOIN ... USING has
    /// merged.
    pub is_qualified_only: bool,
    /// Whether the FROM item is a function with a scalar result. The item's name then stands for this value, and not for a row.
    is_function_value: bool,
    /// For a column of the relation that the statement modifies, the entry in the required privileges that records its use.
    target_use: Option<usize>,
    domain: ValueDomain,
    /// The value of a virtual generated column, where the row does not hold it.
    virtual_value: Option<Arc<virtual_columns::VirtualValue>>,
}

/// The columns of an input row, in order.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    pub columns: Vec<ScopeColumn>,
    /// The columns that `*` expands to, in order. `None` means all columns that are not merged.
    order: Option<Vec<usize>>,
    /// The tables on the nullable side of an outer join. Their whole-row value is NULL in an unmatched row.
    nullable_tables: Vec<String>,
    /// Whether the scope starts with a row that may be in a partition or child table, without a column that tells which.
    lacks_table_oid: bool,
}

/// A bound query.
#[derive(Debug, Clone)]
pub struct BoundQuery {
    pub rel: Rel,
    pub columns: Vec<Column>,
    /// The domain of each output column. Columns beyond the end of the list have an unknown domain.
    pub domains: Vec<ValueDomain>,
}

/// The state of name and type resolution for one statement.
pub struct Binder<'a> {
    db: Option<&'a OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub catalog_snapshot: Arc<CatalogSnapshot>,
    /// The statement text that syntax tree positions refer to. `None` while a stored definition is bound.
    source: Option<&'a str>,
    /// Whether the statement text mentions a system column such as `ctid`, so that scans must include row IDs.
    uses_system_columns: bool,
    /// Whether the RETURNING list of an INSERT is being bound.
    sees_inserted: bool,
    /// The parameter types that are known so far.
    pub param_types: Vec<Option<SqlType>>,
    /// The values of the parameters if the statement is bound for a custom plan, and otherwise empty.
    pub parameter_values: &'a [sextant_values::Datum],
    /// For each parameter, its declared type if that is user-defined.
    declared: Vec<Option<Arc<TypeInfo>>>,
    /// The parameter that has just received its type from its context, which may go on to make it a domain.
    last_inferred_param: Option<usize>,
    /// The parameters whose inferred type is a domain or an array of one, each with that type's OID.
    pub param_domains: Vec<(usize, u32)>,
    /// The positions of the literals in row constructors that keep the type `unknown`.
    untyped_fields: Vec<u32>,
    /// The subqueries collected during binding.
    pub subqueries: Vec<Subquery>,
    /// The tables that the statement uses, with the lock mode that each needs.
    pub table_locks: Vec<(u32, TableLock)>,
    /// The tables that called SQL functions read with the statement's snapshot.
    pub function_table_locks: Vec<(u32, TableLock)>,
    row_type_uses: row_type_uses::RowTypeUses,
    pub assigned_constants: AssignedConstants,
    /// The enclosing query levels, innermost last. `from_base` is the index at which the items of the current FROM clause start.
    around: Vec<outer_refs::OuterLevel>,
    from_base: usize,
    /// The names that may be whole-row references in queries with outer joins.
    whole_rows: HashSet<String>,
    /// The source position and node key of each field of a row constructor, keyed by the constructor's
    /// position.
    field_positions: HashMap<u32, Vec<(SourcePosition, operands::NodeKey)>>,
    /// How the node that has just been bound was resolved, if its syntax has several meanings.
    notation: Option<notation::Notation>,
    /// The position of the call that last resolved to a user-defined aggregate, and that aggregate's OID.
    last_aggregate: std::cell::Cell<Option<(u32, u32)>>,
    /// The domains of the operands that have been bound for the nodes that are still being bound.
    operand_domains: Vec<value_domain::OperandDomain>,
    /// The relations and composite types that the columns of FROM items come from, while a definition is analyzed.
    column_origins: Vec<column_aliases::NamedOrigin>,
    /// The current nesting depth of subqueries in expressions.
    within_expressions: usize,
    /// Whether the current expression is inside CASE or COALESCE, and so may never be evaluated.
    is_conditional: bool,
    /// The data-modifying CTEs in order, each with its reader.
    pub modifying_ctes: Vec<(Arc<Cte>, BoundModifyingCte)>,
    /// The domains of the columns of the outermost query or RETURNING list that was bound last.
    pub result_domains: Vec<ValueDomain>,
    /// Whether a call that was bound after a data-modifying CTE may read a sequence, a setting or a table.
    observes_modifying_ctes: bool,
    /// The data-modifying CTEs that have a reader.
    read_modifying_ctes: Vec<Arc<Cte>>,
    /// Each sequence that the statement advances, with the number of such CTEs before its first use.
    drawn_sequences: Vec<(u32, usize)>,
    /// The CTEs in scope, innermost last.
    common: Vec<with::CteBinding>,
    /// The aggregate calls of the current query, or `None` where aggregates are not allowed.
    aggregates: Option<Vec<AggregateCall>>,
    /// The error message for an aggregate in a place that does not allow one.
    no_aggregate: &'static str,
    /// The set-returning function calls of the current select list, or `None` where they are not allowed.
    sets: Option<Vec<FunctionScanItem>>,
    /// The error message for a set-returning function in a place that does not allow one.
    no_sets: &'static str,
    /// The fields of the anonymous record types that queries return, keyed by the type modifier of `record`.
    records: BTreeMap<i32, Arc<RowShape>>,
    /// The window function calls of the current query, or `None` where they are not allowed. `no_window` is then the error
    /// message, if a specific one applies.
    windows: Option<window::Windows>,
    no_window: &'static str,
    depth: usize,
    tree_depth: depth::TreeDepth,
    /// The domains of the columns of each view that has been expanded for a definition that will not run.
    described_views: HashMap<u32, Vec<ValueDomain>>,
    /// For a cursor, the tables whose row IDs follow the output columns.
    pub cursor_table_oids: Vec<u32>,
    /// The views that are being expanded, innermost last.
    within: Vec<Arc<ViewInfo>>,
    /// The number of views in `within` whose recorded names do not apply, because a default or constraint is being bound.
    outer_views: usize,
    /// Records resolved names while a new view is being defined.
    recorder: Option<view::DependencyRecorder>,
    /// Records the literals of a new definition, so that it can be stored in a canonical spelling.
    pub resolutions: Option<sextant_catalog::stored_expr::BinderResolutions>,
    /// Collects annotations while a definition is bound for deparsing.
    notes: Option<RefCell<DeparseNotes>>,
    /// The variables of the enclosing routine. Each entry of `used_variables` is a variable that the statement references, and becomes a
    /// parameter.
    pub variables: Option<Arc<Variables>>,
    pub used_variables: Vec<VariableUse>,
    /// The current nesting depth of SQL functions whose bodies are bound as plain expressions.
    direct: usize,
    /// The most recent conflict between implicit collations, reported if the result is later sorted or grouped.
    disagreement: RefCell<Option<SqlError>>,
    /// `session` is the role whose privileges apply to the statement. The field `whose` is the role whose privileges apply to the
    /// part being bound, such as a view's owner.
    session: privileges::PrivilegeRole,
    whose: privileges::PrivilegeRole,
    /// The foreign tables among the last resolved target, which may lie below views, and its partitions.
    last_foreign_targets: Vec<Arc<sextant_expr::foreign::ForeignRelation>>,
    uses: RefCell<privileges::RequiredPrivileges>,
    /// Whether the query is bound only to describe its columns, as for CREATE VIEW, and will not run.
    pub describe_only: bool,
    /// Whether the statement is a rule action or routine body that is bound only to validate or print it.
    is_stored_action: bool,
    /// Whether INSTEAD rules replace the statement, so that a write to a view does not reach its base table.
    is_replaced_by_rules: bool,
    /// Whether the call of an aggregate's support function is being bound.
    is_aggregate_support: bool,
    /// Whether the statement contains text of a rule.
    has_rule_text: bool,
    /// The position of the SQL/JSON aggregate without RETURNING that is being bound.
    untyped_json_aggregate: Option<sextant_parser::ast::SourcePosition>,
    /// The number of calls that have been inlined below the outermost call.
    inlined_calls: usize,
    /// Whether bodies may replace the calls of SQL functions. The result is then valid only for the current role.
    pub inlines_functions: bool,
    /// The caller's expressions for `variables`, in the body of an inlined set-returning function.
    inlined_arguments: Option<Vec<Expr>>,
    /// The functions whose bodies are being bound, outermost first.
    open_routines: Vec<u32>,
    /// Whether RETURN converts the fields of a row to the result's types, which the keys of release 0.3.0 rely on.
    pub converts_returned_fields: bool,
    /// Whether the expression is that of a new index or partition key.
    defines_key: bool,
    /// The number of stored definitions that are being bound, one inside another.
    stored_depth: usize,
    /// The number of stored definitions that have been bound below the outermost definition or inlined call.
    nested_definitions: usize,
    /// In the action of a rule, the number of CTEs that belong to the user's enclosing statement.
    ctes_outside_rule: usize,
    /// Whether the statement is from a function body that release 0.2.0 stored, whose names are being recorded.
    is_legacy_body: bool,
    /// The catalog with which the statement was first bound, if it is being bound again.
    pub first_catalog: Option<Arc<CatalogSnapshot>>,
    /// Whether the expression node that is being bound is marked as stored text.
    is_stored_node: bool,
    /// Whether `session_replication_role` is `replica`. Set only if the bound statement depends on it.
    pub is_replica: OnceCell<bool>,
}

/// Returns the error (42P18) for the parameter at index `n`, whose type nothing determines.
fn undetermined_parameter(n: usize) -> SqlError {
    let message = format!("could not determine data type of parameter ${}", n + 1);
    SqlError::new(sqlstate::INDETERMINATE_DATATYPE, message)
}

impl<'a> Binder<'a> {
    pub fn new(
        db: &'a OpenDatabase,
        ctx: &'a SessionContext,
        view: Arc<CatalogSnapshot>,
        declared: &[u32],
    ) -> SqlResult<Binder<'a>> {
        let known = |oid: &u32| match *oid {
            0 | sextant_values::oids::UNKNOWN => Ok(None),
            oid => view.user_value_type(oid).or_else(|| SqlType::from_stored_oid(oid)).map(Some).ok_or_else(
                || SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type with OID {oid} does not exist")),
            ),
        };
        let params = declared.iter().map(known).collect::<SqlResult<_>>()?;
        let declared =
            declared.iter().map(|oid| view.type_info(*oid & !ARRAY_TYPE_OID_OFFSET).cloned()).collect();
        let whose = privileges::privilege_role(&view, ctx.role());
        Ok(Binder {
            db: Some(db),
            param_types: params,
            declared,
            session: whose,
            whose,
            ..Binder::detached(ctx, view)
        })
    }

    /// Creates a binder without a database, for expressions that read only a single row.
    pub(crate) fn detached(ctx: &'a SessionContext, view: Arc<CatalogSnapshot>) -> Binder<'a> {
        Binder {
            db: None,
            ctx,
            catalog_snapshot: view,
            source: None,
            uses_system_columns: false,
            sees_inserted: false,
            param_types: Vec::new(),
            last_inferred_param: None,
            param_domains: Vec::new(),
            untyped_fields: Vec::new(),
            parameter_values: &[],
            declared: Vec::new(),
            subqueries: Vec::new(),
            table_locks: Vec::new(),
            function_table_locks: Vec::new(),
            row_type_uses: row_type_uses::RowTypeUses::default(),
            assigned_constants: AssignedConstants::default(),
            around: Vec::new(),
            from_base: 0,
            whole_rows: HashSet::new(),
            field_positions: HashMap::new(),
            notation: None,
            operand_domains: Vec::new(),
            column_origins: Vec::new(),
            within_expressions: 0,
            is_conditional: false,
            modifying_ctes: Vec::new(),
            result_domains: Vec::new(),
            observes_modifying_ctes: false,
            read_modifying_ctes: Vec::new(),
            drawn_sequences: Vec::new(),
            common: Vec::new(),
            aggregates: None,
            no_aggregate: "aggregate functions are not allowed here",
            sets: None,
            records: BTreeMap::new(),
            no_sets: "set-returning functions are not allowed here",
            windows: None,
            no_window: "",
            depth: 0,
            tree_depth: depth::TreeDepth::default(),
            described_views: HashMap::new(),
            cursor_table_oids: Vec::new(),
            within: Vec::new(),
            outer_views: 0,
            recorder: None,
            resolutions: None,
            notes: None,
            variables: None,
            used_variables: Vec::new(),
            direct: 0,
            disagreement: RefCell::new(None),
            session: None,
            whose: None,
            last_foreign_targets: Vec::new(),
            uses: RefCell::default(),
            describe_only: false,
            is_stored_action: false,
            is_replaced_by_rules: false,
            is_aggregate_support: false,
            has_rule_text: false,
            untyped_json_aggregate: None,
            inlined_calls: 0,
            inlines_functions: false,
            inlined_arguments: None,
            open_routines: Vec::new(),
            converts_returned_fields: false,
            defines_key: false,
            stored_depth: 0,
            nested_definitions: 0,
            ctes_outside_rule: 0,
            is_legacy_body: false,
            last_aggregate: std::cell::Cell::default(),
            first_catalog: None,
            is_stored_node: false,
            is_replica: OnceCell::new(),
        }
    }

    /// Sets the statement text, so that errors report their position in it.
    #[must_use]
    pub fn with_source(self, source: &'a str) -> Binder<'a> {
        self.with_scanned_source(source, may_mention_system_columns(source))
    }

    /// Like [`Binder::with_source`], for one statement of a query string.
    #[must_use]
    pub fn with_statement(self, statement: &'a sextant_session::ParsedStatement) -> Binder<'a> {
        // The query that computes the arguments of EXECUTE has no text of its own.
        let text = if statement.text.is_empty() { &statement.source } else { &statement.text };
        self.with_scanned_source(&statement.source, may_mention_system_columns(text))
    }

    /// Like [`Binder::with_source`], for a caller that binds many parts of one text. `uses_system_columns` is the result of
    /// [`may_mention_system_columns`].
    pub fn with_scanned_source(self, source: &'a str, uses_system_columns: bool) -> Binder<'a> {
        Binder { source: Some(source), uses_system_columns, ..self }
    }

    /// Returns the text that the positions of errors refer to, which may be empty.
    pub fn source_text(&self) -> &'a str {
        self.source.unwrap_or_default()
    }

    /// Adds a position to an error, unless it already has one.
    fn with_position(&self, error: SqlError, at: impl Into<Option<SourcePosition>>) -> SqlError {
        let place = self.source.zip(at.into()).filter(|_| error.position.is_none());
        match place.and_then(|(source, at)| char_position(source, at.0 as usize)) {
            Some(position) => error.position(position),
            None => error,
        }
    }

    /// Runs `f` to bind a stored definition, without privilege checks or error positions.
    fn bind_stored<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        self.nested_definitions =
            if self.stored_depth + self.direct == 0 { 0 } else { self.nested_definitions + 1 };
        let what = "defaults and domain constraints use too many others";
        sextant_catalog::limits::check_limit(
            self.nested_definitions,
            sextant_catalog::limits::NESTED_DEFINITIONS_MAX,
            what,
        )?;
        // A definition does not depend on what the defaults and constraints of its tables use.
        let (recorder, outer_views) =
            (self.recorder.take(), std::mem::replace(&mut self.outer_views, self.within.len()));
        self.stored_depth += 1;
        let result = self.with_privileges_of(None, |binder| binder.without_source(f));
        self.stored_depth -= 1;
        (self.recorder, self.outer_views) = (recorder, outer_views);
        result
    }

    /// Like [`Binder::bind_stored`], but returns `unused` if the definition nests too deeply and is bound only to print another one.
    /// A definition that uses itself must not make a dump fail.
    fn bind_stored_or<T>(&mut self, unused: T, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        match self.bind_stored(f) {
            Err(error) if error.sqlstate == sqlstate::STATEMENT_TOO_COMPLEX && self.notes.is_some() => {
                Ok(unused)
            }
            bound => bound,
        }
    }

    /// Runs `f` to bind a tree that is not part of the statement text, so positions and routine variables do not apply.
    fn without_source<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        let (source, variables, notes) = (self.source.take(), self.variables.take(), self.notes.take());
        let result = f(self);
        (self.source, self.variables, self.notes) = (source, variables, notes);
        result
    }

    /// Returns a context for evaluating constant expressions.
    fn eval_cx(&self) -> EvalCx<'_> {
        let cx = self.db.map_or_else(|| EvalCx::detached(self.ctx), |db| EvalCx::new(db, self.ctx, &[]));
        cx.with_view(&self.catalog_snapshot)
    }

    /// Returns the types of all parameters. Fails with 42P18 if one is still undetermined.
    pub fn finish_param_types(&self) -> SqlResult<Vec<SqlType>> {
        self.param_types
            .iter()
            .enumerate()
            .map(|(n, ty)| ty.ok_or_else(|| undetermined_parameter(n)))
            .collect()
    }

    /// Looks up a relation in the named schema, or else in pg_catalog and then along the search path.
    pub fn find_relation(&self, name: &ast::ObjectName) -> SqlResult<Option<Relation>> {
        let found = self.lookup_relation(self.local_relation_name(name)?)?;
        if let Some(found) = &found {
            self.note_in(|notes| {
                notes.relations.insert(name.at.0, found.oid());
            });
        }
        Ok(found)
    }

    /// Like [`Binder::find_relation`], for a name that is not part of a syntax tree.
    pub fn lookup_relation(&self, local: LocalName<'_>) -> SqlResult<Option<Relation>> {
        let (schema, name) = (local.schema(), local.name());
        if let Some(meant) = self.recorded_relation(schema, name) {
            return Ok(Some(meant));
        }
        if let Some(oid) = schema.and_then(sextant_catalog::stored_expr::relation_oid_from_pseudo_schema) {
            return Ok(self
                .catalog_snapshot
                .relation(oid)
                .inspect(|found| self.note_relation(schema, name, found))
                .cloned());
        }
        let found = lookup_relation(&self.catalog_snapshot, self.ctx, local)?;
        if let Some(found) = &found {
            self.note_relation(schema, name, found);
        }
        Ok(found)
    }

    /// Looks up a table that must exist, and records the lock to take on it.
    pub fn resolve_table(&mut self, name: &ast::ObjectName, lock: TableLock) -> SqlResult<Arc<TableInfo>> {
        let table = match self.find_relation(name)? {
            Some(Relation::Table(table)) => table,
            Some(other) => return Err(self.with_position(wrong_kind(&other), name.at)),
            None => return Err(self.with_position(undefined_table(name), name.at)),
        };
        if lock != TableLock::AccessShare && table.is_system() && self.session.is_some() {
            return Err(self.catalog_snapshot.permission_denied(ObjectAddress::Relation(table.oid, 0)));
        }
        if lock != TableLock::AccessShare && table.is_system() {
            return Err(SqlError::new(
                sqlstate::INSUFFICIENT_PRIVILEGE,
                format!("permission denied: \"{}\" is a system catalog", table.name),
            ));
        }
        if table.materialized.is_some() && lock != TableLock::AccessShare {
            let what = if lock == TableLock::RowShare { "lock rows in" } else { "change" };
            let message = format!("cannot {what} materialized view \"{}\"", table.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        self.catalog_snapshot.require_readable(&table)?;
        if lock == TableLock::RowExclusive {
            self.last_foreign_targets = self.foreign_relations_in(&table)?;
        }
        self.table_locks.push((table.oid, lock));
        Ok(table)
    }

    fn nested<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        limits::check_limit(self.depth, limits::QUERY_DEPTH_MAX, "subqueries are nested too deeply")?;
        self.depth += 1;
        let sets = self.sets.take();
        let result = self.with_depth(|binder| binder.without_windows("", f));
        self.sets = sets;
        self.depth -= 1;
        result.map(|(bound, _)| bound)
    }
}

/// Looks up a relation in the named schema, or else in pg_catalog and then along the search path.
pub fn lookup_relation(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    name: LocalName<'_>,
) -> SqlResult<Option<Relation>> {
    let names = ctx.names_in(Some(view));
    let names =
        if ctx.applies_for_superuser(view) { names.for_role(ctx.session().login_role) } else { names };
    Ok(names.lookup_relation(name)?.cloned())
}

pub fn undefined_table(name: &ast::ObjectName) -> SqlError {
    let message = format!("relation \"{}\" does not exist", identifiers::display_name(name));
    SqlError::new(sqlstate::UNDEFINED_TABLE, message)
}

fn wrong_kind(relation: &Relation) -> SqlError {
    let (_, name) = relation.name();
    let article = if matches!(relation, Relation::Index(_)) { "an" } else { "a" };
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a table"))
        .detail(format!("It is {article} {}.", relation.kind_name()))
}

pub fn undefined_column(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"))
}

//! A session's compiled routines, and the calls that run without a transaction.
//!
//! An [`Instance`] is a routine with the types of its call, a [`Program`] is its code while the declared
//! types are unchanged, and an [`Activation`] is one running call. Finished activations are kept with their
//! plans, so a later call only compares the catalog version and the session's attributes.

use std::collections::HashMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64};
use std::sync::{Arc, Weak};

use sextant_catalog::{CatalogSnapshot, LookupRecorder, PlanValidity, RoutineInfo};
use sextant_expr::{CallOutcome, Callee, CompiledRoutine, EvalCx};
use sextant_plpgsql::code::{Address, Code};
use sextant_plpgsql::{CallTypes, Exit, Machine};
use sextant_query::bind::{Binder, body_text, may_mention_system_columns};
use sextant_resources::sync::Mutex;
use sextant_session::parse::may_have_relative_time;
use sextant_session::routine_body::{BodyKind, ParsedBody, parsed_body_for};
use sextant_session::session::routine_context::RoutineIdentity;
use sextant_session::{OpenDatabase, SessionContext, SessionInfo};
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlError, SqlResult};

use super::check::compilation_error;
use super::dynamic::DynamicPlans;
use super::notices::{CallStack, Position};
use super::plans::{Plan, PlanVariants};

/// A session drops its plans whenever it has compiled this many more routines.
const INSTANCES_MAX: usize = 1000;
/// The number of search paths for which a routine keeps its code, and of idle activations that a call compares
/// with its own role and settings.
const CONTEXTS_MAX: usize = 16;

/// What all routines of a session share.
#[derive(Default)]
pub(super) struct Progress {
    /// The catalog version that a routine saw last. It differs from a calling statement's after DDL.
    pub(super) catalog_version: AtomicU64,
    /// The start time of the last transaction that a procedure began.
    pub(super) transaction_start: AtomicI64,
    pub(super) call_stack: CallStack,
    /// Why the key that is being computed is invalid, even if a handler has caught that error.
    pub(super) key_refusal: Mutex<Option<SqlError>>,
}

#[derive(Default)]
pub(super) struct SessionRoutines {
    instances: Mutex<Instances>,
    pub(super) progress: Arc<Progress>,
}

#[derive(Default)]
struct Instances {
    /// The instances by the ID of their body and the OID of their trigger.
    by_body: foldhash::HashMap<(u64, u32), Vec<Arc<Instance>>>,
    added: usize,
}

pub(super) struct Instance {
    /// The routine, or `None` for a DO block.
    pub(super) routine: Option<Arc<RoutineInfo>>,
    pub(super) body: Arc<ParsedBody>,
    pub(super) types: CallTypes,
    pub(super) progress: Arc<Progress>,
    pub(super) reads_system_columns: bool,
    /// Whether a trigger function may name one of the TG_ variables.
    pub(super) reads_trigger_variables: bool,
    /// Whether the routine has a role or settings of its own.
    has_own_context: bool,
    /// Whether the routine has a SET clause that changes the session's own settings.
    pub(super) changes_session: bool,
    state: Mutex<Compiled>,
    /// The catalog with which each instruction was first bound, and with `None` that of the declarations.
    first_catalogs: Mutex<HashMap<Option<Address>, Arc<CatalogSnapshot>>>,
    /// The identity that the routine last entered, with its caller's attributes and catalog version.
    pub(super) identity: Mutex<Option<(Arc<SessionInfo>, u64, RoutineIdentity)>>,
}

#[derive(Default)]
struct Compiled {
    /// The code for each recent search path, oldest first.
    programs: Vec<Arc<Program>>,
    #[expect(clippy::vec_box, reason = "a call takes its activation without copying it")]
    idle: Vec<Box<Activation>>,
}

pub(super) struct Program {
    pub(super) code: Arc<Code>,
    validity: PlanValidity,
    session: Arc<SessionInfo>,
    /// The start of the only transaction that the plans serve, if an SQL function has a literal like `'now'`.
    only_transaction: Option<i64>,
    /// The plans of each instruction, which differ in their guards or settings.
    pub(super) plans: PlanVariants,
}

pub(super) struct Activation {
    pub(super) machine: Machine,
    pub(super) instance: Weak<Instance>,
    pub(super) program: Arc<Program>,
    /// The plan of each instruction that is known to be valid for `catalog_version` and `session`.
    pub(super) plans: Vec<Option<Arc<Plan>>>,
    pub(super) dynamic_plans: DynamicPlans,
    pub(super) catalog_version: u64,
    pub(super) session: Arc<SessionInfo>,
    pub(super) position: Arc<Position>,
    /// Why the machine stopped, if it began without a transaction.
    pub(super) pending: Option<Exit>,
}

/// Whether two sets of session attributes are equal.
pub(super) fn is_same(one: &Arc<SessionInfo>, other: &Arc<SessionInfo>) -> bool {
    Arc::ptr_eq(one, other) || one == other
}

impl SessionRoutines {
    pub(super) fn of(ctx: &SessionContext) -> &SessionRoutines {
        ctx.routine_plan_cache().get_or_init(SessionRoutines::default)
    }

    /// Returns the instance of a routine for these types. `trigger` is the OID of its trigger, or 0.
    pub(super) fn instance(
        &self,
        routine: &Arc<RoutineInfo>,
        trigger: u32,
        types: CallTypes,
        ctx: &SessionContext,
    ) -> SqlResult<Arc<Instance>> {
        let body = parsed_body_for(routine, ctx).map_err(|error| compilation_error(error, routine))?;
        let (key, mut all) = ((body.plan_cache_id, trigger), self.instances.lock());
        if let Some(known) = all.by_body.get(&key).into_iter().flatten().find(|known| known.types == types) {
            return Ok(known.clone());
        }
        all.added += 1;
        if all.added.is_multiple_of(INSTANCES_MAX) {
            all.drop_plans();
        }
        let instance = self.new_instance(Some(routine.clone()), body, types);
        all.by_body.entry(key).or_default().push(instance.clone());
        Ok(instance)
    }

    pub(super) fn new_instance(
        &self,
        routine: Option<Arc<RoutineInfo>>,
        body: Arc<ParsedBody>,
        types: CallTypes,
    ) -> Arc<Instance> {
        let info = routine.as_deref();
        Arc::new(Instance {
            reads_system_columns: types.trigger_row.is_some()
                && info.map(body_text).is_some_and(may_mention_system_columns),
            reads_trigger_variables: types.trigger_row.is_some()
                && body
                    .rewritten_text()
                    .or(info.map(body_text))
                    .is_none_or(super::trigger::may_name_variables),
            changes_session: info
                .is_some_and(|routine| routine.set_clauses().any(|(name, _)| name != "search_path")),
            has_own_context: info.is_some_and(|routine| routine.definer || !routine.settings.is_empty()),
            routine,
            body,
            types,
            progress: self.progress.clone(),
            state: Mutex::default(),
            first_catalogs: Mutex::default(),
            identity: Mutex::default(),
        })
    }
}

impl Instances {
    /// Drops all plans, and the instances that no call site uses. The plans of a recursive routine refer to
    /// its own instance, so nothing else would free them.
    fn drop_plans(&mut self) {
        for instance in self.by_body.values().flatten() {
            let _plans = std::mem::take(&mut *instance.state.lock());
        }
        self.by_body.retain(|_, instances| {
            instances.retain(|instance| Arc::strong_count(instance) > 1);
            !instances.is_empty()
        });
    }
}

impl Drop for Instances {
    fn drop(&mut self) {
        self.drop_plans();
    }
}

impl Program {
    fn has_search_path_of(&self, session: &Arc<SessionInfo>) -> bool {
        Arc::ptr_eq(&self.session, session) || self.session.search_path == session.search_path
    }

    #[inline]
    fn serves_transaction_of(&self, ctx: &SessionContext) -> bool {
        self.only_transaction.is_none_or(|start| start == ctx.transaction_start)
    }

    fn is_current(&self, db: &OpenDatabase, ctx: &SessionContext, txn: &Transaction) -> bool {
        self.has_search_path_of(ctx.session_info_arc())
            && self.serves_transaction_of(ctx)
            && self.validity.is_current(&db.catalog, Some(txn))
    }
}

impl Compiled {
    /// Removes the latest of the recently used activations that `fits`.
    #[inline]
    fn take_recent(&mut self, fits: impl Fn(&Activation) -> bool) -> Option<Box<Activation>> {
        if fits(self.idle.last()?) {
            return self.idle.pop();
        }
        let age = self.idle.iter().rev().take(CONTEXTS_MAX).position(|idle| fits(idle))?;
        Some(self.idle.remove(self.idle.len() - 1 - age))
    }

    /// Removes an activation of `program`. One with plans for other settings is taken only if there are many.
    fn take_idle(&mut self, program: &Arc<Program>, session: &Arc<SessionInfo>) -> Option<Box<Activation>> {
        let is_own = |idle: &Activation| Arc::ptr_eq(&idle.program, program);
        let alike = self.take_recent(|idle| is_own(idle) && is_same(&idle.session, session));
        if alike.is_some() || self.idle.len() < CONTEXTS_MAX {
            return alike;
        }
        let oldest = self.idle.iter().position(|idle| is_own(idle))?;
        Some(self.idle.remove(oldest))
    }

    /// Adds a program in place of the one for its search path, or else of the oldest if there are too many.
    fn add(&mut self, program: Arc<Program>) {
        let stale = self.programs.iter().position(|known| known.has_search_path_of(&program.session));
        if let Some(position) = stale.or((self.programs.len() >= CONTEXTS_MAX).then_some(0)) {
            let removed = self.programs.remove(position);
            self.idle.retain(|idle| !Arc::ptr_eq(&idle.program, &removed));
        }
        self.programs.push(program);
    }
}

impl Activation {
    pub(super) fn forget_plans(&mut self) {
        self.machine.uninstall_all();
        self.plans.fill(None);
        self.dynamic_plans.clear();
    }
}

impl Instance {
    /// Returns the catalog of an earlier binding, in which renamed objects still have their former names.
    pub(super) fn first_catalog(&self, of: Option<Address>) -> Option<Arc<CatalogSnapshot>> {
        self.first_catalogs.lock().get(&of).cloned()
    }

    pub(super) fn record_binding(&self, of: Option<Address>, view: &Arc<CatalogSnapshot>) {
        self.first_catalogs.lock().entry(of).or_insert_with(|| view.clone());
    }

    /// Returns an activation for a new call, and compiles the body `text` if necessary.
    pub(super) fn activate(
        self: &Arc<Self>,
        text: &str,
        (db, ctx, txn): (&OpenDatabase, &SessionContext, &Transaction),
    ) -> SqlResult<Box<Activation>> {
        let mut state = self.state.lock();
        let known = state.programs.iter().find(|program| program.is_current(db, ctx, txn)).cloned();
        if let Some(idle) =
            known.as_ref().and_then(|program| state.take_idle(program, ctx.session_info_arc()))
        {
            return Ok(idle);
        }
        drop(state);
        let program = match known {
            Some(program) => program,
            None => self.compile(text, db, ctx, db.catalog.snapshot_for(Some(txn)))?,
        };
        Ok(Box::new(Activation {
            machine: Machine::new(program.code.clone()),
            instance: Arc::downgrade(self),
            plans: vec![None; program.code.instructions.len()],
            dynamic_plans: DynamicPlans::default(),
            catalog_version: program.validity.catalog_version(),
            session: ctx.session_info_arc().clone(),
            position: Arc::new(Position::new(program.code.clone())),
            pending: None,
            program,
        }))
    }

    fn compile(
        &self,
        text: &str,
        db: &OpenDatabase,
        ctx: &SessionContext,
        view: Arc<CatalogSnapshot>,
    ) -> SqlResult<Arc<Program>> {
        let (recorder, mut binder) = (LookupRecorder::start(), Binder::new(db, ctx, view.clone(), &[])?);
        binder.first_catalog = self.first_catalog(None);
        let compile = || binder.compile_routine(self.routine.as_deref(), (text, &self.body), &self.types);
        let code = Arc::new(sextant_resources::interruptible(compile)??);
        self.record_binding(None, &view);
        let (validity, session) = (recorder.finish(view), ctx.session_info_arc().clone());
        // PostgreSQL binds an SQL function for each statement that calls it, and PL/pgSQL only once.
        let is_dated =
            matches!(self.body.kind, BodyKind::Sql(_)) && !ctx.computes_key() && may_have_relative_time(text);
        let only_transaction = is_dated.then_some(ctx.transaction_start);
        let program =
            Arc::new(Program { code, validity, session, only_transaction, plans: Mutex::default() });
        self.state.lock().add(program.clone());
        Ok(program)
    }

    /// Keeps a finished activation for a later call, unless its code has become stale while it ran.
    pub(super) fn keep_if_current(
        &self,
        call: Box<Activation>,
        db: &OpenDatabase,
        ctx: &SessionContext,
        txn: &Transaction,
    ) {
        if call.program.is_current(db, ctx, txn) {
            self.keep(call);
        }
    }

    fn keep(&self, mut call: Box<Activation>) {
        call.machine.reset();
        let mut state = self.state.lock();
        if state.programs.iter().any(|program| Arc::ptr_eq(program, &call.program)) {
            state.idle.push(call);
        }
    }

    /// Returns an activation that can start in its caller's context without any check against the catalog.
    #[inline]
    pub(super) fn ready(&self, ctx: &SessionContext) -> Option<Box<Activation>> {
        if self.has_own_context { None } else { self.ready_in(ctx) }
    }

    /// Like [`Instance::ready`], for the context in which the routine itself runs.
    #[inline]
    fn ready_in(&self, ctx: &SessionContext) -> Option<Box<Activation>> {
        let version = ctx.catalog_snapshot()?.version;
        if ctx.has_pending_setting_changes() || version != self.progress.catalog_version.load(Relaxed) {
            return None;
        }
        let session = ctx.session_info_arc();
        self.state.lock().take_recent(|idle| {
            idle.catalog_version == version
                && Arc::ptr_eq(&idle.session, session)
                && idle.program.serves_transaction_of(ctx)
        })
    }

    /// Starts a routine with its own role, search path or styles, if this caller has entered them before.
    #[inline(never)]
    fn call_in_own_context(&self, start: impl FnOnce(&mut Machine), cx: &EvalCx<'_>) -> Option<CallOutcome> {
        if cx.ctx.has_pending_setting_changes() {
            return None;
        }
        let (db, version) = (cx.db?, cx.ctx.catalog_snapshot()?.version);
        let known = self.identity.lock();
        let (.., identity) = known
            .as_ref()
            .filter(|(caller, at, _)| *at == version && Arc::ptr_eq(caller, cx.ctx.session_info_arc()))?;
        let mut ctx = cx.ctx.for_nested_call().ok()?;
        if self.changes_session && !ctx.show_styles_of(identity) {
            return None;
        }
        ctx.assume_identity(identity);
        drop(known);
        self.call_in(start, &EvalCx::new(db, &ctx, &[]))
    }

    #[inline(always)]
    fn call_in(&self, start: impl FnOnce(&mut Machine), cx: &EvalCx<'_>) -> Option<CallOutcome> {
        let mut call = cx.db.and_then(|_| self.ready_in(cx.ctx))?;
        start(&mut call.machine);
        Some(match self.run_alone(call, cx) {
            Ok(result) => CallOutcome::Done(result),
            Err(paused) => CallOutcome::Paused(paused),
        })
    }

    /// Runs a call that has its inputs. Returns the activation instead of a result if it needs a transaction.
    #[inline]
    pub(super) fn run_alone(
        &self,
        mut call: Box<Activation>,
        cx: &EvalCx<'_>,
    ) -> Result<SqlResult<Datum>, Box<Activation>> {
        let result = match call.machine.run(cx) {
            Exit::Returned => call.machine.take_result(),
            Exit::Failed(error) => Err(error),
            exit => {
                call.pending = Some(exit);
                return Err(call);
            }
        };
        self.keep(call);
        Ok(result)
    }

    /// Runs a call as far as it needs no transaction. `start` passes the arguments.
    #[inline(always)]
    fn call_with(&self, start: impl FnOnce(&mut Machine), cx: &EvalCx<'_>) -> CallOutcome {
        if let Err(stop) = sextant_resources::check_stack_for_call() {
            return CallOutcome::Done(Err(stop.into()));
        }
        let started =
            if self.has_own_context { self.call_in_own_context(start, cx) } else { self.call_in(start, cx) };
        started.unwrap_or(CallOutcome::NotStarted)
    }
}

impl CompiledRoutine for Instance {
    fn call(&self, _: &Callee, args: &[Datum], cx: &EvalCx<'_>) -> CallOutcome {
        self.call_with(|machine| machine.start_with(args), cx)
    }

    fn call_consuming(&self, _: &Callee, args: &mut [Datum], cx: &EvalCx<'_>) -> CallOutcome {
        self.call_with(|machine| machine.start(args.iter_mut().map(std::mem::take)), cx)
    }
}

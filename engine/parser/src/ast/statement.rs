//! The top-level syntax tree of an SQL statement.

use super::*;

/// A statement.
///
/// Payloads of more than 32 bytes are boxed, so that lists of statements and results stay small.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling, and its payload is documented")]
pub enum Statement {
    Query(Box<Query>),
    Insert(Box<Insert>),
    Update(Box<Update>),
    Delete(Box<Delete>),
    Merge(Box<Merge>),

    CreateTable(Box<CreateTable>),
    CreateTableAs(Box<CreateTableAs>),
    AlterTable(Box<AlterTable>),
    CreateIndex(Box<CreateIndex>),
    CreateView(Box<CreateView>),
    RefreshMaterializedView(Box<RefreshMaterializedView>),
    CreateSequence(Box<CreateSequence>),
    AlterSequence(Box<AlterSequence>),
    Truncate(Truncate),

    CreateSchema(Box<CreateSchema>),
    CreateType(Box<CreateType>),
    AlterEnum(Box<AlterEnum>),
    AlterBaseType(Box<AlterBaseType>),
    AlterCompositeType(Box<AlterCompositeType>),
    CreateDomain(Box<CreateDomain>),
    AlterDomain(Box<AlterDomain>),
    CreateFunction(Box<CreateFunction>),
    AlterFunction(Box<AlterFunction>),
    CreateAggregate(Box<CreateAggregate>),
    CreateOperator(Box<CreateOperator>),
    AlterOperator(Box<AlterOperator>),
    CreateCast(Box<CreateCast>),
    CreateTrigger(Box<CreateTrigger>),
    CreateEventTrigger(Box<CreateEventTrigger>),
    AlterEventTrigger(Box<AlterEventTrigger>),
    CreateRule(Box<CreateRule>),
    CreatePolicy(Box<CreatePolicy>),
    AlterPolicy(Box<AlterPolicy>),
    CreateStatistics(Box<CreateStatistics>),
    AlterStatistics(Box<AlterStatistics>),
    CreateCollation(Box<CreateCollation>),
    /// ALTER COLLATION ... REFRESH VERSION.
    RefreshCollationVersion(ObjectName),
    CreateTextSearch(Box<super::CreateTextSearch>),
    AlterTextSearchDictionary(Box<super::AlterTextSearchDictionary>),
    AlterTextSearchMapping(Box<super::AlterTextSearchMapping>),
    Foreign(Box<super::ForeignStatement>),
    CreateExtension(Box<CreateExtension>),
    AlterExtension(Box<AlterExtension>),
    CreatePublication(Box<CreatePublication>),
    AlterPublication(Box<AlterPublication>),
    CreateSubscription(Box<CreateSubscription>),
    AlterSubscription(Box<AlterSubscription>),

    /// DROP of any object kind that has no variant of its own.
    Drop(Box<Drop>),
    /// ALTER ... RENAME for any object kind.
    Rename(Box<Rename>),
    /// ALTER ... SET SCHEMA for any object kind.
    SetSchema(Box<SetSchema>),
    /// ALTER ... OWNER TO for any object kind.
    SetOwner(Box<SetOwner>),
    DependsOnExtension(Box<DependsOnExtension>),
    Comment(Box<Comment>),
    SecurityLabel(Box<SecurityLabel>),

    CreateRole(Box<CreateRole>),
    AlterRole(Box<AlterRole>),
    AlterRoleSet(Box<AlterRoleSet>),
    DropRole(DropRole),
    Grant(Box<Grant>),
    GrantRole(Box<GrantRole>),
    AlterDefaultPrivileges(Box<AlterDefaultPrivileges>),
    DropOwned(DropOwned),
    ReassignOwned(Box<ReassignOwned>),
    CreateDatabase(Box<CreateDatabase>),
    AlterDatabase(Box<AlterDatabase>),
    DropDatabase(DropDatabase),

    Begin(TransactionModes),
    StartTransaction(TransactionModes),
    Commit(TransactionEnd),
    Rollback(TransactionEnd),
    Savepoint(String),
    ReleaseSavepoint(String),
    RollbackToSavepoint(String),
    PrepareTransaction(String),
    CommitPrepared(String),
    RollbackPrepared(String),
    SetTransaction(Box<SetTransaction>),
    SetConstraints(SetConstraints),

    Set(Box<SetVariable>),
    /// RESET; `None` for ALL.
    Reset(Option<String>),
    /// SHOW; `None` for ALL.
    Show(Option<String>),
    Discard(DiscardTarget),
    /// ALTER SYSTEM SET and RESET; `None` for RESET ALL.
    AlterSystem(Option<Box<SetVariable>>),

    Prepare(Box<Prepare>),
    Execute(Box<Execute>),
    /// DEALLOCATE; `None` for ALL.
    Deallocate(Option<String>),
    DeclareCursor(Box<DeclareCursor>),
    Fetch(Box<Fetch>),
    /// CLOSE; `None` for ALL.
    CloseCursor(Option<String>),

    Listen(String),
    /// UNLISTEN; `None` for `*`.
    Unlisten(Option<String>),
    Notify(Box<Notify>),

    Copy(Box<Copy>),
    Explain(Box<Explain>),
    Vacuum(Box<Vacuum>),
    Analyze(Box<Vacuum>),
    Cluster(Box<Cluster>),
    Reindex(Box<Reindex>),
    LockTable(LockTable),
    Checkpoint,
    Load(String),
    Do(Box<Do>),
    Call(Box<FunctionCall>),
    /// A RETURN statement in an SQL-standard function body (BEGIN ATOMIC ... END).
    Return(Box<Expr>),

    /// A PostgreSQL statement that this parser recognizes but does not parse in detail.
    Other(Box<UnparsedStatement>),
}

/// A statement that is recognized by its leading keywords only. The rest is skipped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnparsedStatement {
    /// The command tag, such as `CREATE SERVER`.
    pub tag: &'static str,
    /// The source text of the whole statement.
    pub text: String,
}

/// A verbatim fragment of the SQL source.
///
/// All fragments compare equal, like source positions, so that only the accompanying syntax tree affects equality.
#[derive(Debug, Clone, Default)]
pub struct SourceText(pub String);

impl PartialEq for SourceText {
    fn eq(&self, _: &SourceText) -> bool {
        true
    }
}

impl Eq for SourceText {}

const _: () = assert!(size_of::<Statement>() <= 40);

//! Reads the built-in functions, operators and casts from the catalogs.
//!
//! The argument types come from PostgreSQL, and Sextant only has to list the name. An overload that
//! it lacks shows as a line that fails.

use std::collections::BTreeSet;

use tokio_postgres::{Error, Row};

use crate::sql;
use crate::workload::ConnectionParams;

/// Returns the kind, the name, the argument types, whether the last one is variadic, and the number of direct
/// arguments. Volatile functions may wait or have side effects, so only those named here are called.
const SIGNATURES: &str = "
    with found (kind, name, types, is_variadic, direct) as (
        select case when proretset then 's' else prokind::text end, proname, proargtypes::oid[],
               provariadic <> 0,
               (select aggnumdirectargs::int from pg_aggregate where aggfnoid = p.oid and aggkind <> 'n')
        from pg_proc p
        where pronamespace = 'pg_catalog'::regnamespace and prokind <> 'p'
          and (provolatile <> 'v' or proname in ('random', 'gen_random_uuid', 'clock_timestamp', 'timeofday'))
          -- These assign a transaction ID, read statistics or read whole tables.
          and proname !~ '^(txid_current|pg_current_xact_id|pg_stat_|(table|schema|database)_to_xml)'
          and prorettype not in ('void'::regtype, 'trigger'::regtype, 'event_trigger'::regtype)
          -- Without arguments, an immutable function is a constant, and a set is a system view.
          and (pronargs > 0 or prokind <> 'f' or (provolatile <> 'i' and not proretset))
          -- The lines of operators, casts, input and output cover these.
          and coalesce(obj_description(p.oid, 'pg_proc'), '') not like 'implementation of % operator'
          and not exists (select from pg_cast join pg_type t on t.oid = casttarget
                          where castfunc = p.oid and typname = proname)
          and not exists (select from pg_type where p.oid in (typinput, typoutput, typreceive, typsend))
        union all
        select 'o', oprname, array_remove(array[oprleft, oprright], 0::oid), false, null from pg_operator
        union all
        select 'c', typname, array[castsource], false, null from pg_cast join pg_type t on t.oid = casttarget
        where castsource <> casttarget and castmethod <> 'b' and typname !~ '^reg'
    )
    select kind, name::text,
           array(select typname::text from unnest(types) with ordinality u (id, place)
                 join pg_type t on t.oid = u.id order by place),
           is_variadic, direct
    from found";
const NAMES: &str = "select proname::text from pg_proc union select oprname::text from pg_operator";

/// How something is called.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Scalar,
    SetReturning,
    Aggregate,
    /// An aggregate with WITHIN GROUP, and the number of its direct arguments.
    OrderedSet(usize),
    Window,
    Operator,
    /// The name is that of the target type.
    Cast,
    /// The conversion of text to the argument's type.
    Input,
    /// The conversion of the argument to text.
    Output,
}

#[derive(Debug, Clone)]
pub(super) struct Signature {
    pub(super) kind: Kind,
    pub(super) name: String,
    /// The names of the argument types, as in `pg_type`.
    pub(super) types: Vec<String>,
    pub(super) is_variadic: bool,
}

/// The signatures that PostgreSQL lists.
pub(super) struct Discovered {
    /// The casts, and the functions and operators whose names Sextant lists too.
    pub(super) common: Vec<Signature>,
    /// The number of the others.
    pub(super) missing: usize,
}

pub(super) async fn discover(
    ours: &ConnectionParams,
    theirs: &ConnectionParams,
) -> Result<Discovered, Error> {
    let (ours, theirs) = (sql::connect(ours).await?, sql::connect(theirs).await?);
    let mut names: BTreeSet<String> = BTreeSet::new();
    for row in ours.query(NAMES, &[]).await? {
        names.insert(row.try_get(0)?);
    }
    let mut found = Discovered { common: Vec::new(), missing: 0 };
    for row in theirs.query(SIGNATURES, &[]).await? {
        let signature = signature_of(&row)?;
        if signature.kind == Kind::Cast || names.contains(&signature.name) {
            found.common.push(signature);
        } else {
            found.missing += 1;
        }
    }
    Ok(found)
}

fn signature_of(row: &Row) -> Result<Signature, Error> {
    let (letter, direct): (&str, Option<i32>) = (row.try_get(0)?, row.try_get(4)?);
    let kind = match (letter, direct) {
        (_, Some(direct)) => Kind::OrderedSet(direct as usize),
        ("s", _) => Kind::SetReturning,
        ("a", _) => Kind::Aggregate,
        ("w", _) => Kind::Window,
        ("o", _) => Kind::Operator,
        ("c", _) => Kind::Cast,
        _ => Kind::Scalar,
    };
    Ok(Signature { kind, name: row.try_get(1)?, types: row.try_get(2)?, is_variadic: row.try_get(3)? })
}

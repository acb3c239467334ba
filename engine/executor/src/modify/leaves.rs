//! Where the rows of a statement's table lie: in itself, or in the partitions that they belong to.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{Partitions, RowBatch, TableInfo, same_columns, stored};
use sextant_query::bind;
use sextant_query::bind::{Membership, PolicyCheck, Rules};
use sextant_query::expr::Expr;
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::constraints::{ApplyRules, check_bound};
use super::policies::{Asked, ask_policies};
use crate::Cx;

/// A table that has rows of its own.
#[derive(Debug)]
pub struct Leaf {
    pub table: Arc<TableInfo>,
    /// What each new row goes through.
    pub rules: Rules,
    /// The places of the statement's columns, where they are others.
    columns: Option<Arc<[Option<usize>]>>,
    /// Whether it has columns that the statement's table lacks.
    has_more: bool,
    /// The columns of the statement's table that are in its own unique keys.
    pub keys: Vec<usize>,
}

/// All of them.
#[derive(Debug)]
pub struct Leaves {
    partitions: Option<Arc<Partitions>>,
    /// The bounds of a partitioned table that is itself a partition.
    above: Option<Membership>,
    all: Vec<Leaf>,
}

impl Leaf {
    /// A row of the statement's table as this one has it.
    pub fn own<'r>(&self, row: &'r [Datum]) -> Cow<'r, [Datum]> {
        let Some(columns) = &self.columns else { return Cow::Borrowed(row) };
        let mut own = vec![Datum::Null; self.table.columns.len()];
        for (value, at) in row.iter().zip(columns.iter()) {
            if let Some(at) = at {
                own[*at] = value.clone();
            }
        }
        Cow::Owned(own)
    }

    /// A row that is there, with values that the statement gives it. What the statement's table lacks stays as it is.
    pub async fn whole<'r>(
        &self,
        id: RowId,
        row: &'r [Datum],
        cx: &mut Cx<'_>,
    ) -> SqlResult<Cow<'r, [Datum]>> {
        let Some(columns) = self.columns.as_ref().filter(|_| self.has_more) else { return Ok(self.own(row)) };
        Box::pin(async {
            let (newest, mut bytes) = (cx.txn.newest(), Vec::new());
            if !self.table.store.get(&newest, id, &mut bytes).await? {
                return Ok(self.own(row));
            }
            let mut own = stored::decode(&self.table, id, &bytes, |_| true).await?;
            for (value, at) in row.iter().zip(columns.iter()) {
                if let Some(at) = at {
                    own[*at] = value.clone();
                }
            }
            Ok(Cow::Owned(own))
        })
        .await
    }

    /// Its columns that get new values when these of the statement's table are set: the same, and those that are generated of them.
    pub(crate) fn set_by(&self, set: &[usize]) -> Arc<[usize]> {
        let own = |n: usize| self.columns.as_ref().map_or(Some(n), |columns| columns[n]);
        let set: Vec<usize> = set.iter().copied().filter_map(own).collect();
        let follows =
            |value: &Expr| value.any(&mut |part| matches!(part, Expr::Column(n) if set.contains(n)));
        let generated = self.rules.generated.iter().filter(|(_, value)| follows(value)).map(|(n, _)| *n);
        set.iter().copied().chain(generated).collect()
    }

    /// A row of this one as the statement's table has it.
    pub fn shared(&self, own: Vec<Datum>) -> Vec<Datum> {
        let Some(columns) = &self.columns else { return own };
        columns.iter().map(|at| at.map_or(Datum::Null, |at| own[at].clone())).collect()
    }
}

impl Leaves {
    pub fn new(bound: bind::Leaves) -> Leaves {
        let is_in_key =
            |table: &TableInfo, n| table.indexes.iter().any(|index| index.is_key() && index.has_column(n));
        let leaf = |(table, rules, columns): (Arc<TableInfo>, Rules, Arc<[Option<usize>]>)| Leaf {
            has_more: (0..table.columns.len()).any(|n| !columns.contains(&Some(n))),
            keys: (0..columns.len())
                .filter(|n| columns[*n].is_some_and(|own| is_in_key(&table, own)))
                .collect(),
            columns: (!same_columns(&columns, table.columns.len())).then_some(columns),
            table,
            rules,
        };
        Leaves {
            partitions: bound.partitions,
            above: bound.above,
            all: bound.tables.into_iter().map(leaf).collect(),
        }
    }

    pub fn all(&self) -> &[Leaf] {
        &self.all
    }

    pub fn get(&self, n: usize) -> &Leaf {
        &self.all[n]
    }

    /// The statement's table.
    fn table(&self) -> &TableInfo {
        self.partitions.as_ref().map_or(&self.all[0].table, |partitions| &partitions.table)
    }

    /// Whether rows tell which table they are in.
    pub fn is_divided(&self) -> bool {
        self.partitions.is_some()
    }

    /// The place of a table among them.
    pub fn place(&self, oid: i64) -> SqlResult<usize> {
        let found = self.all.iter().position(|leaf| i64::from(leaf.table.oid) == oid);
        found.ok_or_else(|| SqlError::internal("a row of a partition that is not there"))
    }

    /// Where a row of the statement's table belongs; 23514 when there is no partition for it.
    pub fn of(&self, row: &[Datum]) -> SqlResult<usize> {
        match &self.partitions {
            None => Ok(0),
            // The first is the table itself.
            Some(partitions) if partitions.inherited => Ok(0),
            Some(partitions) => {
                self.above.iter().try_for_each(|above| check_bound(above, &partitions.table, row))?;
                self.place(i64::from(partitions.leaf(row)?.oid))
            }
        }
    }

    /// Whether they are a table and its heirs, whose rows stay where they are.
    pub fn is_inherited(&self) -> bool {
        self.partitions.as_ref().is_some_and(|partitions| partitions.inherited)
    }

    /// Whether a row of the partition at `at`, which a trigger has changed, still belongs to it.
    pub fn stays(&self, at: usize, own: &[Datum]) -> SqlResult<bool> {
        if !self.is_divided() {
            return self.all[at].rules.has_place(own);
        }
        match self.of(&self.all[at].shared(own.to_vec())) {
            Err(error) if error.sqlstate == sqlstate::CHECK_VIOLATION => Ok(false),
            place => Ok(place? == at),
        }
    }

    /// A new row as the table has it that it belongs to: whole, and once it has met the rules there.
    /// Policies are asked first. `from` is where it was: rows of tables that inherit others stay there.
    pub async fn finish(
        &self,
        row: Vec<Datum>,
        from: Option<(usize, RowId)>,
        policies: &[PolicyCheck],
        cx: &mut Cx<'_>,
    ) -> SqlResult<(usize, Vec<Datum>)> {
        let (at, own) = match from {
            Some((from, id)) if self.is_inherited() => {
                (from, self.all[from].whole(id, &row, cx).await?.into_owned())
            }
            _ => {
                let at = self.of(&row)?;
                let own = match &self.all[at].columns {
                    None => row,
                    Some(_) => self.all[at].own(&row).into_owned(),
                };
                (at, own)
            }
        };
        self.finish_own(at, own, policies, cx).await
    }

    /// The same with one that is as its table has it.
    pub(crate) async fn finish_own(
        &self,
        at: usize,
        mut own: Vec<Datum>,
        policies: &[PolicyCheck],
        cx: &mut Cx<'_>,
    ) -> SqlResult<(usize, Vec<Datum>)> {
        let leaf = &self.all[at];
        leaf.rules.complete(&mut own, cx).await?;
        if !policies.is_empty() {
            let shared = leaf.shared(own.clone());
            ask_policies(self.table(), policies, (&shared, Asked::New), cx).await?;
        }
        leaf.rules.ask(&leaf.table, &own, cx).await?;
        Ok((at, own))
    }

    /// The same for many: neighbours that belong to one table stay together.
    pub(crate) async fn finish_all(
        &self,
        rows: RowBatch,
        policies: &[PolicyCheck],
        cx: &mut Cx<'_>,
    ) -> SqlResult<Vec<(usize, RowBatch)>> {
        if !self.is_divided() {
            let leaf = &self.all[0];
            let rows = leaf.rules.complete_all(rows, cx).await?;
            for row in rows.rows() {
                ask_policies(&leaf.table, policies, (row, Asked::New), cx).await?;
                leaf.rules.ask(&leaf.table, row, cx).await?;
            }
            return Ok(vec![(0, rows)]);
        }
        let mut parts: Vec<(usize, RowBatch)> = Vec::new();
        for row in rows.into_rows() {
            let (at, own) = self.finish(row, None, policies, cx).await?;
            if parts.last().is_none_or(|(last, _)| *last != at) {
                parts.push((at, RowBatch::new(own.len())));
            }
            if let Some((_, batch)) = parts.last_mut() {
                batch.push(own);
            }
        }
        Ok(parts)
    }
}

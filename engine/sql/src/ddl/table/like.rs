//! CREATE TABLE (LIKE ...): copies the columns of another relation, and the properties listed in INCLUDING.

use std::borrow::Cow;

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{ColumnInfo, NewColumn, NewSequence, ObjectAddress, Relation, SequenceInfo, TableInfo};
use sextant_parser::ast::LikeClause;
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::create::{NewTableParts, duplicate_column_error};
use crate::ddl::Ddl;
use crate::ddl::index::KeySpec;

/// The INCLUDING options. Column names, types and NOT NULL are always copied.
#[derive(Debug, Default)]
struct Including {
    comments: bool,
    constraints: bool,
    defaults: bool,
    generated: bool,
    identity: bool,
    indexes: bool,
    statistics: bool,
}

impl Including {
    fn of(options: &[(bool, String)]) -> Including {
        let mut including = Including::default();
        for (included, name) in options {
            let Including { comments, constraints, defaults, generated, identity, indexes, statistics } =
                &mut including;
            let meant: Vec<&mut bool> = match name.to_ascii_lowercase().as_str() {
                "all" => vec![comments, constraints, defaults, generated, identity, indexes, statistics],
                "comments" => vec![comments],
                "constraints" => vec![constraints],
                "defaults" => vec![defaults],
                "generated" => vec![generated],
                "identity" => vec![identity],
                "indexes" => vec![indexes],
                "statistics" => vec![statistics],
                // `init_properties` copies COMPRESSION and STORAGE.
                _ => Vec::new(),
            };
            meant.into_iter().for_each(|one| *one = *included);
        }
        including
    }
}

impl Ddl<'_> {
    /// Adds the columns and constraints that a LIKE clause copies to the new table `name`.
    pub(crate) async fn add_like(
        &mut self,
        like: &LikeClause,
        (namespace, name): (u32, &str),
        pieces: &mut NewTableParts<'_>,
    ) -> SqlResult<()> {
        let including = Including::of(&like.options);
        let table = match self.find(&like.table)? {
            Some(Relation::Table(table)) if !table.is_system() => {
                let ask = |ddl: &mut Self, table: &TableInfo| ddl.check_like_privilege(table.oid);
                self.lock_with_check(&like.table, TableLock::AccessShare, ask).await?
            }
            Some(Relation::Table(table)) => self.check_like_privilege(table.oid).map(|()| table)?,
            Some(Relation::View(view)) => {
                self.check_like_privilege(view.oid)?;
                let domains = self.binder()?.view_column_domains(&view);
                for (n, column) in view.columns.iter().enumerate() {
                    let domain = domains.get(n).and_then(|domain| domain.for_column(column.ty, &self.view()));
                    let column = &ColumnInfo {
                        declared: domain.or_else(|| column.declared.clone()),
                        ..column.clone()
                    };
                    let comment = including.comments.then_some((view.oid, n));
                    let at = self.add_column_like(column, comment, pieces)?;
                    pieces.columns[at].default = column.default.clone().filter(|_| including.defaults);
                }
                return Ok(());
            }
            Some(other) => {
                let message = format!("relation \"{}\" is invalid in LIKE clause", other.name().1);
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            None => {
                let (_, fields) = match self.type_of_table(&like.table).await {
                    Err(error) if error.sqlstate == sqlstate::UNDEFINED_OBJECT => {
                        return Err(undefined_table(&like.table));
                    }
                    found => found?,
                };
                for field in fields.iter() {
                    self.add_column_like(field, None, pieces)?;
                }
                return Ok(());
            }
        };
        let renamed = |text: &str| rename(text, Renaming::Table { from: &table.name, to: name });
        for (n, column) in table.live_columns() {
            let comment = including.comments.then_some((table.oid, n));
            let at = self.add_column_like(column, comment, pieces)?;
            let new = &mut pieces.columns[at];
            match &column.default {
                Some(text) if column.generated && including.generated => {
                    (new.default, new.generated) = (Some(renamed(text)?), true);
                }
                Some(text) if !column.generated && column.identity.is_none() && including.defaults => {
                    new.default = Some(text.clone());
                }
                _ => {}
            }
            if let (Some(identity), true) = (column.identity, including.identity) {
                new.identity = Some(identity);
                let sequence = self.sequence_like((&table, n), (namespace, name), &column.name).await?;
                pieces.columns[at].default = Some(format!("nextval('{}'::regclass)", sequence.oid));
                pieces.sequences.push((at, sequence));
            }
        }
        let view = self.view();
        let comment_on =
            |object: ObjectAddress| view.comment(object.object_key()).filter(|_| including.comments).cloned();
        if including.statistics {
            pieces.statistics.extend(view.extended_statistics_on(table.oid));
        }
        if including.constraints {
            for check in &table.checks {
                let condition = self.copied_condition(&table, check, name)?;
                let list = if check.alone { &mut pieces.no_inherit_checks } else { &mut pieces.checks };
                list.push((Some(check.name.clone()), Cow::Owned(condition)));
                let comment = comment_on(ObjectAddress::Constraint(check.oid));
                pieces.check_comments.extend(comment.map(|text| (check.name.clone(), text)));
            }
        }
        if including.indexes {
            for index in &table.indexes {
                let mut key = KeySpec::like(&view, index, &table, &renamed)?;
                key.comment = comment_on(ObjectAddress::Relation(index.oid, 0));
                pieces.keys.push(key);
            }
        }
        Ok(())
    }

    /// Adds a column with the same name and type, and returns its position. `comment` identifies the column whose comment to copy.
    fn add_column_like(
        &mut self,
        column: &ColumnInfo,
        comment: Option<(u32, usize)>,
        pieces: &mut NewTableParts<'_>,
    ) -> SqlResult<usize> {
        let new = NewColumn {
            name: column.name.clone(),
            ty: column.ty,
            declared: column.declared.clone(),
            not_null: column.not_null,
            default: None,
            generated: false,
            identity: None,
        };
        let inherited = self.merge_local_column(&new, pieces)?;
        if inherited.is_none() && pieces.columns.iter().any(|other| other.name == column.name) {
            return Err(duplicate_column_error(&column.name));
        }
        let at = inherited.unwrap_or(pieces.columns.len());
        let place = comment.map(|(of, n)| ObjectAddress::Relation(of, n as i32 + 1).object_key());
        if let Some(text) = place.and_then(|place| self.view().comment(place).cloned()) {
            pieces.comments.push((at, text));
        }
        match inherited {
            Some(at) => pieces.columns[at].not_null |= new.not_null,
            None => pieces.columns.push(new),
        }
        Ok(at)
    }

    /// Creates a sequence with the same options as that of an existing identity column.
    async fn sequence_like(
        &mut self,
        (table, n): (&TableInfo, usize),
        (namespace, new): (u32, &str),
        column: &str,
    ) -> SqlResult<std::sync::Arc<SequenceInfo>> {
        let name = self.free_name(namespace, new, column, "seq");
        // A partition draws from the sequence of an ancestor.
        let view = self.view();
        let parent_of = |own: &&TableInfo| Some(&**view.table(own.partition_of.as_ref()?.parent)?);
        let old = std::iter::successors(Some(table), parent_of).find_map(|own| {
            view.identity_sequence(own.oid, own.column_position(&table.columns[n].name)?).cloned()
        });
        let old = old.ok_or_else(|| SqlError::corrupt("an identity column has no sequence"))?;
        let SequenceInfo { ty, start, increment, min, max, cycle, cache, .. } = *old;
        let new = NewSequence { namespace, name, ty, start, increment, min, max, cycle, cache };
        self.db.catalog.create_sequence(self.txn, new).await
    }
}

//! NOT NULL constraints as objects with names, as PostgreSQL 18 has them.
//!
//! `ColumnInfo::not_null` says whether a column has the constraint. Most constraints need nothing more, because the rest follows by rule:
//! the constraint is valid, and has the name of the parent's constraint, or else `table_column_not_null`. So raising a volume to version 18
//! names all constraints without writing a row. Any other constraint has a *record*, a property of the form `flags:name`. DDL writes one
//! whenever the rule's result would change, as it does when a table is renamed.

use sextant_tables::txn::Transaction;
use sextant_values::{PostgresVersion, SqlResult};

use super::property::NOT_NULL;
use crate::object_tables::PROPERTIES;
use crate::shown_oids::stored_oid;
use crate::{Catalog, CatalogSnapshot, ObjectAddress, TableInfo, TypeInfo, attrdef_oid, identifiers};

const LABEL: &str = "not_null";
/// The flags of a record: the table defines the constraint itself, NO INHERIT, and NOT VALID.
const FLAGS: [char; 3] = ['l', 'n', 'i'];
/// The number of columns that a table can have.
const COLUMNS_MAX: usize = 1600;

/// The NOT NULL constraint of a table's column, or of a domain.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NotNullConstraint {
    /// The OID of the table or domain.
    pub owner: u32,
    /// The zero-based column, which is 0 in a domain.
    pub column: usize,
    pub name: String,
    /// False if the constraint is NOT VALID, so that older rows may have NULL.
    pub is_valid: bool,
    pub no_inherit: bool,
    /// Whether the table defines the constraint itself, whether or not it also inherits it.
    pub is_local: bool,
    /// The number of parents from which the table inherits the constraint.
    pub parent_count: usize,
}

impl NotNullConstraint {
    /// Returns the constraint's OID. It is derived like that of a default, but from the other end of the table's range.
    #[must_use]
    pub fn oid(&self) -> u32 {
        attrdef_oid(self.owner, COLUMNS_MAX - 1 - self.column)
    }

    fn plain(owner: u32, column: usize, name: String) -> NotNullConstraint {
        NotNullConstraint {
            owner,
            column,
            name,
            is_valid: true,
            no_inherit: false,
            is_local: true,
            parent_count: 0,
        }
    }
}

impl CatalogSnapshot {
    fn not_null_record(&self, owner: u32, n: usize) -> Option<NotNullConstraint> {
        let (flags, name) = self.numbered_property((owner, n + 1), NOT_NULL)?.split_once(':')?;
        let [is_local, no_inherit, not_valid] = FLAGS.map(|flag| flags.contains(flag));
        let plain = NotNullConstraint::plain(owner, n, name.to_owned());
        Some(NotNullConstraint { is_valid: !not_valid, no_inherit, is_local, ..plain })
    }

    /// Whether a NOT NULL constraint has a record.
    #[must_use]
    pub fn has_not_null_record(&self, owner: u32, n: usize) -> bool {
        self.numbered_property((owner, n + 1), NOT_NULL).is_some()
    }

    /// Whether the zero-based column `n` has a NOT NULL constraint that child tables inherit.
    #[must_use]
    pub fn passes_on_not_null(&self, table: &TableInfo, n: usize) -> bool {
        table.columns[n].not_null && self.not_null_record(table.oid, n).is_none_or(|own| !own.no_inherit)
    }

    /// Whether the zero-based column `n` has a NOT NULL constraint that is not NOT VALID.
    #[must_use]
    pub fn has_valid_not_null(&self, table: &TableInfo, n: usize) -> bool {
        table.columns[n].not_null && self.not_null_record(table.oid, n).is_none_or(|own| own.is_valid)
    }

    /// Whether a child table keeps the NOT NULL constraint of its zero-based column `n` when the parent's is dropped.
    #[must_use]
    pub fn defines_not_null(&self, table: &TableInfo, n: usize) -> bool {
        table.partition_of.is_none() && self.not_null_record(table.oid, n).is_some_and(|own| own.is_local)
    }

    /// Whether no stored row has NULL in the zero-based column `n`.
    #[must_use]
    pub fn stores_no_null(&self, table: &TableInfo, n: usize) -> bool {
        self.has_valid_not_null(table, n) && !self.is_virtual_column(table, n)
    }

    /// Returns the NOT NULL constraints of a table, in the order of their columns.
    #[must_use]
    pub fn not_null_constraints(&self, table: &TableInfo) -> Vec<NotNullConstraint> {
        let columns: Vec<_> = table.live_columns().filter(|(_, column)| column.not_null).collect();
        if columns.is_empty() {
            return Vec::new();
        }
        let parents = self.parents_of(table);
        let above: Vec<_> =
            parents.iter().map(|parent| (parent, self.not_null_constraints(parent))).collect();
        let records: Vec<_> = columns.iter().map(|(n, _)| self.not_null_record(table.oid, *n)).collect();
        let mut taken: std::collections::HashSet<String> =
            records.iter().flatten().map(|own| own.name.clone()).collect();
        taken.extend(table.constraints().map(|(_, name)| name.to_owned()));
        let constraint = |((n, column), record): ((usize, &crate::ColumnInfo), Option<NotNullConstraint>)| {
            let inherited = above.iter().filter_map(|(parent, all)| {
                all.iter().find(|one| !one.no_inherit && parent.columns[one.column].name == column.name)
            });
            let parent_count = inherited.clone().count();
            let own = record.unwrap_or_else(|| {
                let usual = identifiers::default_name_candidates(&table.name, &column.name, LABEL);
                let name = inherited
                    .map(|one| one.name.clone())
                    .chain(usual)
                    .find(|name| taken.insert(name.clone()));
                NotNullConstraint {
                    is_local: false,
                    ..NotNullConstraint::plain(table.oid, n, name.unwrap_or_default())
                }
            });
            let is_local = own.is_local && table.partition_of.is_none() || parent_count == 0;
            NotNullConstraint { parent_count, is_local, ..own }
        };
        columns.into_iter().zip(records).map(constraint).collect()
    }

    /// Returns the NOT NULL constraint of the zero-based column `n`.
    #[must_use]
    pub fn not_null_constraint(&self, table: &TableInfo, n: usize) -> Option<NotNullConstraint> {
        table.columns[n]
            .not_null
            .then(|| self.not_null_constraints(table))?
            .into_iter()
            .find(|own| own.column == n)
    }

    /// Returns the NOT NULL constraint that a statement means by this name. Before version 18, only one with a record has a name.
    #[must_use]
    pub fn not_null_named(&self, table: &TableInfo, name: &str) -> Option<NotNullConstraint> {
        let found = self.not_null_constraints(table).into_iter().find(|own| own.name == name)?;
        (self.follows(PostgresVersion::V18) || self.has_not_null_record(table.oid, found.column))
            .then_some(found)
    }

    /// Returns the NOT NULL constraint of a domain.
    #[must_use]
    pub fn domain_not_null(&self, info: &TypeInfo) -> Option<NotNullConstraint> {
        let domain = info.domain().filter(|domain| domain.not_null)?;
        self.not_null_record(info.oid, 0).or_else(|| {
            let mut usual = identifiers::default_name_candidates(&info.name, "", LABEL);
            let name = usual.find(|name| domain.checks.iter().all(|check| check.name != *name))?;
            Some(NotNullConstraint::plain(info.oid, 0, name))
        })
    }

    /// Finds a NOT NULL constraint by its stored or shown OID.
    #[must_use]
    pub fn not_null_by_oid(&self, oid: u32) -> Option<NotNullConstraint> {
        let mut places = [stored_oid(oid), oid].into_iter().flat_map(crate::dependency::attrdef_places);
        places.find_map(|(owner, place)| {
            let n = COLUMNS_MAX - 1 - place;
            match self.table(owner) {
                Some(table) => table.columns.get(n).and_then(|_| self.not_null_constraint(table, n)),
                None => self.domain_not_null(self.type_info(owner).filter(|_| n == 0)?),
            }
        })
    }

    /// Returns the OIDs of some tables and domains, among which are all that have a NOT NULL constraint with this name.
    #[must_use]
    pub fn possible_not_null_owners(&self, name: &str) -> Vec<u32> {
        /// A long name is cut, but keeps this much of a table's name that is longer.
        const KEPT_BYTES: usize = 20;
        let recorded = self.object_rows_from(&PROPERTIES, &[]).filter(|row| {
            row.number("propkind") == i64::from(NOT_NULL)
                && row.get("propvalue").as_str().is_some_and(|record| record.ends_with(name))
        });
        let mut owners: Vec<u32> = recorded.map(|row| row.oid("proprelid")).collect();
        if name.trim_end_matches(|c: char| c.is_ascii_digit()).ends_with(LABEL) {
            let starts = name.match_indices('_').map(|(at, _)| &name[..at]);
            for start in starts.filter(|start| !start.is_empty()) {
                let fits = |own: &str| own == start || start.len() >= KEPT_BYTES && own.starts_with(start);
                owners.extend(
                    self.relation_names_from(start).take_while(|(own, _)| fits(own)).map(|(_, oid)| oid),
                );
                owners.extend(self.types().filter(|info| fits(&info.name)).map(|info| info.oid));
            }
        }
        owners.into_iter().flat_map(|owner| self.table_and_descendants(owner)).collect()
    }
}

impl Catalog {
    /// Names the NOT NULL constraint of a domain. Without a name, it follows the rule again.
    pub async fn name_domain_not_null(
        &self,
        txn: &mut Transaction,
        domain: u32,
        name: Option<&str>,
    ) -> SqlResult<()> {
        match name {
            Some(name) => {
                self.record_not_null(txn, &NotNullConstraint::plain(domain, 0, name.to_owned())).await
            }
            None => {
                let constraint = NotNullConstraint::plain(domain, 0, String::new()).oid();
                self.drop_comments_and_privileges(txn, ObjectAddress::Constraint(constraint)).await?;
                self.set_numbered_property(txn, (domain, 1), NOT_NULL, "").await
            }
        }
    }

    /// Writes the record of a NOT NULL constraint.
    pub async fn record_not_null(&self, txn: &mut Transaction, own: &NotNullConstraint) -> SqlResult<()> {
        if own.no_inherit || !own.is_valid {
            self.require_later_versions_format("have NOT NULL constraints that are NOT VALID or NO INHERIT")
                .await?;
        }
        let flags = FLAGS.into_iter().zip([own.is_local, own.no_inherit, !own.is_valid]);
        let flags: String = flags.filter_map(|(flag, is_set)| is_set.then_some(flag)).collect();
        self.set_numbered_property(
            txn,
            (own.owner, own.column + 1),
            NOT_NULL,
            &format!("{flags}:{}", own.name),
        )
        .await
    }

    /// Removes the record and the comment of a NOT NULL constraint that has been dropped.
    pub async fn forget_not_null(&self, txn: &mut Transaction, own: &NotNullConstraint) -> SqlResult<()> {
        self.set_numbered_property(txn, (own.owner, own.column + 1), NOT_NULL, "").await?;
        self.drop_comments_and_privileges(txn, ObjectAddress::Constraint(own.oid())).await
    }
}

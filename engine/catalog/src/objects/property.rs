//! Properties of relations and columns for which the system tables of release 0.2.0 have no column.
//!
//! Each is a row of `pg_relation_property`. A property that has its default value has no row.

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use crate::Catalog;
use crate::model::{CatalogSnapshot, TableInfo};
use crate::object_tables::PROPERTIES;

/// A kind of property. The numbers are stored, and formats before 16 have room for those up to 15. Pending detaches use 12,
/// file numbers 13, the slots of dropped columns 16, and the constants below those from 17 on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Property {
    /// The `relpersistence` letter of an UNLOGGED table or sequence.
    Persistence = 0,
    /// The `relreplident` letter of a table, followed by the index's OID for USING INDEX.
    ReplicaIdentity = 1,
    /// The targets of a table's extended statistics objects, as a comma-separated list of `oid=target`.
    ExtendedStatisticsTargets = 2,
    /// The `attstattarget` of a column.
    StatisticsTarget = 3,
    /// The `attstorage` letter of a column.
    Storage = 4,
    /// The `attcompression` letter of a column.
    Compression = 5,
    /// The `attoptions` of a column, as a comma-separated list of `name=value`.
    Options = 6,
    /// The collations and operator classes of a table's partition key. See [`crate::IndexClauses`].
    PartitionKeyClauses = 7,
    /// The OID of the parent table's index to which a partition's index is attached, or 0 for none.
    ParentIndex = 8,
    /// A flag on pg_class: all names that release 0.2.0 stored unresolved in this database's definitions have
    /// been resolved.
    DefinitionsBound = 9,
    /// Set on a domain whose array type is kept in the signatures of routines. Routines name the arrays of an older domain by its base
    /// type, and must still be found by the signatures that created them.
    ArraysInSignatures = 10,
    /// The name of the built-in collation that a range type was created with.
    RangeCollation = 11,
    /// On an extension: the objects that its script has created, as a comma-separated list of `classid:objid`.
    ExtensionMembers = 14,
    /// On `cron.job`: the volume and database in which its jobs run. They do not run in a copy of either.
    JobsHome = 15,
}

impl Property {
    /// On a partitioned table: the versions of the rules by which its rows are placed. No number is free in
    /// the old formats, so it shares that of a property which only pg_class has.
    pub const PLACEMENT_VERSIONS: Property = Property::DefinitionsBound;
    /// A flag on the first column of pg_class: sessions have run while indexes awaited their verification.
    pub const VERIFICATION_BEGUN: Property = Property::DefinitionsBound;
    /// The value of [`Property::ArraysInSignatures`] for [`CatalogSnapshot::has_nested_arrays`].
    pub(crate) const NESTED_ARRAYS: &'static str = "nested";
}

/// On a column or a domain: its NOT NULL constraint, unless that follows from the rules of [`super::not_null`].
pub(crate) const NOT_NULL: u32 = 17;
/// A flag on a generated column: it is VIRTUAL.
const VIRTUAL: u32 = 18;
/// A flag under the OID of a CHECK constraint or foreign key: it is NOT ENFORCED.
const NOT_ENFORCED: u32 = 19;
/// On a column: its security label, which is a masking rule.
const SECURITY_LABEL: u32 = 20;

impl CatalogSnapshot {
    /// Returns a property of the column with the attribute number `column`, or of the whole relation for 0.
    pub fn property(&self, relation: u32, column: usize, property: Property) -> Option<&str> {
        self.numbered_property((relation, column), property as u32)
    }

    pub(crate) fn numbered_property(&self, (relation, column): (u32, usize), kind: u32) -> Option<&str> {
        self.object_row(&PROPERTIES, &[relation, u32::try_from(column).ok()?, kind])?
            .get("propvalue")
            .as_str()
    }

    /// Whether the zero-based column `n` is computed when it is read. What a row stores in its place has no meaning.
    pub fn is_virtual_column(&self, table: &TableInfo, n: usize) -> bool {
        table.columns.get(n).is_some_and(|column| column.generated)
            && self.numbered_property((table.oid, n + 1), VIRTUAL).is_some()
    }

    /// Whether a CHECK constraint or foreign key is enforced. One that is not enforced is never valid.
    pub fn is_enforced(&self, constraint: u32) -> bool {
        self.numbered_property((constraint, 0), NOT_ENFORCED).is_none()
    }

    /// Returns the security label of the zero-based column `n`.
    pub fn security_label(&self, table: u32, n: usize) -> Option<&str> {
        self.numbered_property((table, n + 1), SECURITY_LABEL)
    }

    /// Iterates over all security labels, each with its table and its zero-based column.
    pub fn security_labels(&self) -> impl Iterator<Item = (&TableInfo, usize, &str)> {
        let labels = self
            .object_rows_from(&PROPERTIES, &[])
            .filter(|row| matches!(row.get("propkind"), Datum::Int2(kind) if *kind as u32 == SECURITY_LABEL));
        labels.filter_map(|row| {
            let Datum::Int2(number) = row.get("propattnum") else { return None };
            let n = usize::try_from(number - 1).ok()?;
            Some((&**self.table(row.oid("proprelid"))?, n, row.get("propvalue").as_str()?))
        })
    }

    /// Returns the entries of a property that is a list.
    pub fn property_list(&self, relation: u32, column: usize, property: Property) -> Vec<String> {
        self.property(relation, column, property)
            .into_iter()
            .flat_map(|list| list.split(','))
            .map(str::to_owned)
            .collect()
    }

    /// Returns the OID of the index that is a table's replica identity.
    pub fn replica_identity_index(&self, table: u32) -> Option<u32> {
        self.property(table, 0, Property::ReplicaIdentity)?.strip_prefix('i')?.parse().ok()
    }

    /// Returns the statistics target of an extended statistics object on `table`, or -1 for the default.
    pub fn extended_statistics_target(&self, table: u32, oid: u32) -> i32 {
        let (targets, prefix) =
            (self.property_list(table, 0, Property::ExtendedStatisticsTargets), format!("{oid}="));
        targets.iter().find_map(|entry| entry.strip_prefix(&prefix)?.parse().ok()).unwrap_or(-1)
    }
}

impl Catalog {
    /// Sets a property, or resets it if `value` is empty. The caller must hold a self-conflicting lock on the
    /// relation.
    pub async fn set_property(
        &self,
        txn: &mut Transaction,
        (relation, column): (u32, usize),
        property: Property,
        value: &str,
    ) -> SqlResult<()> {
        self.set_numbered_property(txn, (relation, column), property as u32, value).await
    }

    /// Marks the zero-based column `n`, which is or will be generated, as VIRTUAL.
    pub async fn mark_virtual_column(&self, txn: &mut Transaction, table: u32, n: usize) -> SqlResult<()> {
        self.set_numbered_property(txn, (table, n + 1), VIRTUAL, "v").await
    }

    /// Sets or removes the security label of the zero-based column `n`.
    pub async fn set_security_label(
        &self,
        txn: &mut Transaction,
        (table, n): (u32, usize),
        label: Option<&str>,
    ) -> SqlResult<()> {
        if label.is_some() {
            self.require_later_versions_format("have security labels").await?;
        }
        self.set_numbered_property(txn, (table, n + 1), SECURITY_LABEL, label.unwrap_or_default()).await
    }

    /// Records whether a CHECK constraint or foreign key is enforced.
    pub async fn set_enforced(
        &self,
        txn: &mut Transaction,
        constraint: u32,
        is_enforced: bool,
    ) -> SqlResult<()> {
        if !is_enforced {
            self.require_later_versions_format("have constraints that are NOT ENFORCED").await?;
        }
        self.set_numbered_property(txn, (constraint, 0), NOT_ENFORCED, if is_enforced { "" } else { "n" })
            .await
    }

    pub(crate) async fn set_numbered_property(
        &self,
        txn: &mut Transaction,
        (relation, column): (u32, usize),
        kind: u32,
        value: &str,
    ) -> SqlResult<()> {
        let value = Some(value).filter(|value| !value.is_empty());
        if self.view(Some(txn)).numbered_property((relation, column), kind) == value {
            return Ok(());
        }
        let Some(value) = value else {
            return self.remove_object_rows(txn, &PROPERTIES, &[relation, column as u32, kind]).await;
        };
        let row = PROPERTIES.build_row(&[
            ("proprelid", Datum::Oid(relation)),
            ("propattnum", Datum::Int2(column as i16)),
            ("propkind", Datum::Int2(kind as i16)),
            ("propvalue", Datum::text(value)),
        ]);
        self.put_object(txn, (&PROPERTIES, row)).await
    }
}

//! Compares and copies large objects in pieces. It uses only the `lo_` functions, which need no superuser. The objects keep
//! their OIDs, and both products skip the OIDs in use when they create another.

use std::collections::{BTreeMap, BTreeSet};

use sextant_client::{quote_identifier, quote_literal};

use super::BEGIN_SNAPSHOT;
use super::stamps::Stamps;
use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::Server;

/// The number of objects in one transaction of the target. PostgreSQL takes a lock for each.
pub(crate) const BATCH_OBJECTS: usize = 500;
/// The unit in which contents are hashed and copied.
const PIECE_BYTES: u64 = 256 << 10;
/// The contents that are copied in one round trip.
const BATCH_BYTES: u64 = 4 << 20;
/// The mode `INV_READ` of `lo_open`.
const READ: u32 = 0x4_0000;

pub(super) const JOIN_COMMENT: &str =
    "LEFT JOIN pg_description d ON d.objoid = m.oid AND d.classoid = 'pg_largeobject'::regclass";

/// One privilege on an object. The names of the roles are quoted.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Grant {
    grantor: String,
    grantee: String,
    privilege: String,
    is_grantable: bool,
}

#[derive(Debug, Clone, Default)]
struct LargeObject {
    size_bytes: u64,
    piece_hashes: Vec<String>,
    owner: String,
    comment: Option<String>,
    has_default_privileges: bool,
    grants: Vec<Grant>,
}

type Objects = BTreeMap<u32, LargeObject>;

impl LargeObject {
    fn has_metadata_of(&self, other: &LargeObject) -> bool {
        (&self.owner, &self.comment, self.grants.len()) == (&other.owner, &other.comment, other.grants.len())
            && self.grants.iter().all(|grant| other.grants.contains(grant))
    }

    /// Returns the statements that give this comment and these privileges to a new object.
    fn metadata_sql(&self, oid: u32) -> String {
        let (object, owner) = (format!("LARGE OBJECT {oid}"), &self.owner);
        let mut sql = String::new();
        sql.extend(
            self.comment.iter().map(|text| format!("COMMENT ON {object} IS {};", quote_literal(text))),
        );
        if self.has_default_privileges {
            return sql;
        }
        sql += &format!("REVOKE ALL ON {object} FROM {owner};");
        for Grant { grantor, grantee, privilege, is_grantable } in &self.grants {
            let option = if *is_grantable { " WITH GRANT OPTION" } else { "" };
            let grant = format!("GRANT {privilege} ON {object} TO {grantee}{option};");
            sql += &if grantor == owner {
                grant
            } else {
                format!("SET LOCAL ROLE {grantor}; {grant} SET LOCAL ROLE NONE;")
            };
        }
        sql
    }
}

impl PartialEq for LargeObject {
    fn eq(&self, other: &LargeObject) -> bool {
        self.piece_hashes == other.piece_hashes && self.has_metadata_of(other)
    }
}

#[derive(Debug, PartialEq, Eq)]
struct Piece {
    oid: u32,
    offset: u64,
    size_bytes: u64,
}

/// What makes the target's objects equal to the source's, in the order in which it is done.
#[derive(Debug, Default)]
struct Repair {
    unlinked: Vec<u32>,
    created_by_owner: BTreeMap<String, Vec<u32>>,
    pieces: Vec<Piece>,
    metadata_sql: String,
}

impl Repair {
    fn unlink_and_create_sql(&self) -> String {
        let mut sql = format!("SELECT lo_unlink(oid) FROM unnest({}) oid;", oid_list(&self.unlinked));
        for (owner, oids) in &self.created_by_owner {
            sql += &format!(
                "SET LOCAL ROLE {owner}; SELECT lo_create(oid) FROM unnest({}) oid;",
                oid_list(oids)
            );
        }
        sql + "SET LOCAL ROLE NONE"
    }

    /// Writes over the changed pieces of an object if that suffices. Otherwise it creates the object anew.
    fn add(&mut self, oid: u32, wanted: Option<&LargeObject>, found: Option<&LargeObject>) {
        let kept = found.filter(|found| {
            wanted
                .is_some_and(|wanted| wanted.has_metadata_of(found) && wanted.size_bytes >= found.size_bytes)
        });
        if found.is_some() && kept.is_none() {
            self.unlinked.push(oid);
        }
        let Some(wanted) = wanted else { return };
        if kept.is_none() {
            self.created_by_owner.entry(wanted.owner.clone()).or_default().push(oid);
            self.metadata_sql += &wanted.metadata_sql(oid);
        }
        for (n, hash) in wanted.piece_hashes.iter().enumerate() {
            if kept.and_then(|kept| kept.piece_hashes.get(n)) != Some(hash) {
                let offset = n as u64 * PIECE_BYTES;
                self.pieces.push(Piece {
                    oid,
                    offset,
                    size_bytes: wanted.size_bytes.saturating_sub(offset).min(PIECE_BYTES),
                });
            }
        }
    }
}

pub(super) fn oid_list(oids: &[u32]) -> String {
    format!("'{{{}}}'::oid[]", oids.iter().map(u32::to_string).collect::<Vec<_>>().join(","))
}

/// Returns a FROM item `m` with the metadata and the `size` of objects.
pub(super) fn with_sizes(oids: &[u32]) -> String {
    format!(
        "(SELECT *, lo_lseek64(fd, 0, 2) + lo_close(fd) AS size
          FROM (SELECT *, lo_open(oid, {READ}) AS fd FROM pg_largeobject_metadata WHERE oid = ANY ({}) OFFSET 0) opened OFFSET 0) m",
        oid_list(oids)
    )
}

/// Returns an expression for the hashes of the pieces of the object `m`.
pub(super) fn piece_hashes() -> String {
    format!(
        "(SELECT string_agg(md5(lo_get(m.oid, at, {PIECE_BYTES})), ' ' ORDER BY at) FROM generate_series(0, m.size - 1, {PIECE_BYTES}) at)"
    )
}

impl Server {
    pub(super) async fn large_object_oids(&mut self) -> Result<Vec<u32>> {
        let mut oids = Vec::new();
        loop {
            let last = oids.last().copied().unwrap_or(0);
            let sql = format!(
                "SELECT oid FROM pg_largeobject_metadata WHERE oid > '{last}' ORDER BY oid LIMIT 50000"
            );
            let rows = self.query(&sql).await?;
            if rows.is_empty() {
                return Ok(oids);
            }
            for row in &rows {
                oids.push(self.number(row, 0)?);
            }
        }
    }

    /// Describes those of the objects that exist.
    async fn large_objects(&mut self, oids: &[u32]) -> Result<Objects> {
        let (mut objects, hashes, sized) = (Objects::new(), piece_hashes(), with_sizes(oids));
        let sql = format!(
            "SELECT m.oid, m.size, {hashes}, pg_get_userbyid(m.lomowner), d.description, m.lomacl IS NULL FROM {sized} {JOIN_COMMENT}"
        );
        for row in self.query(&sql).await? {
            let object = LargeObject {
                size_bytes: self.number(&row, 1)?,
                piece_hashes: row.text(2).split_whitespace().map(str::to_owned).collect(),
                owner: quote_identifier(row.text(3)),
                comment: row.get(4).map(str::to_owned),
                has_default_privileges: row.flag(5),
                grants: Vec::new(),
            };
            objects.insert(self.number(&row, 0)?, object);
        }
        // The owner's grants come first, because the others depend on them.
        let sql = format!(
            "SELECT m.oid, pg_get_userbyid(grantor), pg_get_userbyid(nullif(grantee, 0)), privilege_type, is_grantable
             FROM pg_largeobject_metadata m, aclexplode(coalesce(lomacl, acldefault('L', lomowner))) WITH ORDINALITY a
             WHERE m.oid = ANY ({}) ORDER BY grantor <> lomowner, ordinality",
            oid_list(oids)
        );
        for row in self.query(&sql).await? {
            objects.entry(self.number(&row, 0)?).or_default().grants.push(Grant {
                grantor: quote_identifier(row.text(1)),
                grantee: row.get(2).map_or_else(|| "PUBLIC".to_owned(), quote_identifier),
                privilege: row.text(3).to_owned(),
                is_grantable: row.flag(4),
            });
        }
        Ok(objects)
    }
}

/// Returns the objects that either side has.
pub(crate) async fn all_oids(source: &mut Server, target: &mut Server) -> Result<Vec<u32>> {
    let both = source.large_object_oids().await?.into_iter().chain(target.large_object_oids().await?);
    Ok(both.collect::<BTreeSet<_>>().into_iter().collect())
}

fn unequal(oids: &[u32], wanted: &Objects, found: &Objects) -> Vec<u32> {
    oids.iter().copied().filter(|oid| wanted.get(oid) != found.get(oid)).collect()
}

/// Returns those of the objects that differ, or that only one side has.
pub(crate) async fn compare(source: &mut Server, target: &mut Server, oids: &[u32]) -> Result<Vec<u32>> {
    let (wanted, found) = tokio::join!(source.large_objects(oids), target.large_objects(oids));
    Ok(unequal(oids, &wanted?, &found?))
}

impl Migration<'_> {
    /// Gives the target the objects of one snapshot of the source, and returns their stamps.
    pub(super) async fn carry_large_objects(&mut self, earlier: Option<&Stamps>) -> Result<Stamps> {
        self.source.query(BEGIN_SNAPSHOT).await?;
        let uses_xmin = self.source.shows_page_writers().await?;
        let stamps = self.source.stamps(uses_xmin).await?;
        let oids: Vec<u32> = match earlier {
            Some(earlier) => stamps.changed_since(earlier).into_iter().collect(),
            None => all_oids(&mut self.source, &mut self.target).await?,
        };
        for (n, batch) in oids.chunks(BATCH_OBJECTS).enumerate() {
            self.progress.report(&format!("carried {} of {} large objects", n * BATCH_OBJECTS, oids.len()));
            self.carry_objects(batch)
                .await
                .or_else(|error| refused(format!("cannot carry the large objects: {error}")))?;
        }
        self.source.query("COMMIT").await.map(|_| stamps)
    }

    async fn carry_objects(&mut self, oids: &[u32]) -> Result<()> {
        let (wanted, found) = tokio::join!(self.source.large_objects(oids), self.target.large_objects(oids));
        let (wanted, found, mut repair) = (wanted?, found?, Repair::default());
        let oids = unequal(oids, &wanted, &found);
        if oids.is_empty() {
            return Ok(());
        }
        for oid in &oids {
            repair.add(*oid, wanted.get(oid), found.get(oid));
        }
        self.target.query(&format!("BEGIN; {}", repair.unlink_and_create_sql())).await?;
        let mut total_bytes = 0;
        let ends_batch = |piece: &Piece| {
            total_bytes = total_bytes % BATCH_BYTES + piece.size_bytes;
            total_bytes >= BATCH_BYTES
        };
        for pieces in repair.pieces.split_inclusive(ends_batch) {
            self.copy_pieces(pieces).await?;
        }
        self.target.query(&format!("{} COMMIT", repair.metadata_sql)).await?;
        match unequal(&oids, &wanted, &self.target.large_objects(&oids).await?).first() {
            Some(oid) => refused(format!("the target's copy of {oid} differs in its contents or privileges")),
            None => Ok(()),
        }
    }

    async fn copy_pieces(&mut self, pieces: &[Piece]) -> Result<()> {
        let places: Vec<String> =
            pieces.iter().map(|piece| format!("({}, {})", piece.oid, piece.offset)).collect();
        let read = format!(
            "SELECT id, at, encode(lo_get(id::oid, at, {PIECE_BYTES}), 'base64') FROM (VALUES {}) piece (id, at)",
            places.join(", ")
        );
        let mut values = Vec::new();
        for row in self.source.query(&read).await? {
            let (oid, offset): (u32, u64) = (self.source.number(&row, 0)?, self.source.number(&row, 1)?);
            values.push(format!("({oid}, {offset}, {})", quote_literal(row.text(2))));
        }
        let write = format!(
            "SELECT lo_put(id::oid, at, decode(data, 'base64')) FROM (VALUES {}) piece (id, at, data)",
            values.join(", ")
        );
        self.target.query(&write).await.map(drop)
    }

    pub(super) async fn check_large_objects(&mut self, report: &mut CheckReport) -> Result<()> {
        // One object stands for all that have the same owner and privileges.
        let kinds = "SELECT min(oid::int8), count(*), pg_get_userbyid(lomowner) FROM pg_largeobject_metadata GROUP BY lomowner, lomacl::text";
        self.source.query(BEGIN_SNAPSHOT).await?;
        let kinds = self.source.query(kinds).await?;
        for kind in &kinds {
            let (oid, count, owner) = (kind.text(0), kind.text(1), kind.text(2));
            if let Err(problem) = self.source.attempt(&format!("SELECT lo_get('{oid}', 0, 1)")).await? {
                let problem = format!(
                    "{count} of them cannot be read: {problem}. Grant the role {owner} to the user in --from"
                );
                report.add(true, "large_objects", "large objects", problem);
            }
        }
        if !kinds.is_empty() && !self.source.shows_page_writers().await? {
            let problem = "this user cannot read pg_largeobject, so the cutover hashes all of them in its pause. Grant it pg_read_all_data to avoid that";
            report.add(false, "large_objects", "large objects", problem);
        }
        self.source.query("ROLLBACK").await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(hashes: &[&str], size_bytes: u64) -> LargeObject {
        let piece_hashes = hashes.iter().map(|hash| (*hash).to_owned()).collect();
        LargeObject {
            size_bytes,
            piece_hashes,
            owner: "app".to_owned(),
            has_default_privileges: true,
            ..LargeObject::default()
        }
    }

    #[test]
    fn only_changed_pieces_move() {
        let (wanted, found) =
            (object(&["x", "b", "c"], 2 * PIECE_BYTES + 5), object(&["a", "b"], 2 * PIECE_BYTES));
        let mut repair = Repair::default();
        repair.add(7, Some(&wanted), Some(&found));
        let piece = |offset, size_bytes| Piece { oid: 7, offset, size_bytes };
        assert_eq!(repair.pieces, [piece(0, PIECE_BYTES), piece(2 * PIECE_BYTES, 5)]);
        assert!(repair.unlinked.is_empty() && repair.created_by_owner.is_empty());
    }

    #[test]
    fn a_shortened_object_is_created_anew() {
        let mut repair = Repair::default();
        repair.add(7, Some(&object(&["a"], PIECE_BYTES)), Some(&object(&["a", "b"], PIECE_BYTES + 1)));
        assert_eq!((repair.unlinked, repair.pieces.len()), (vec![7], 1));
        assert_eq!(repair.created_by_owner["app"], [7]);
    }
}

//! Finds the large objects of one database that have changed since an earlier moment.

use std::collections::{BTreeMap, BTreeSet};

use super::BEGIN_SNAPSHOT;
use super::large_objects::{BATCH_OBJECTS, JOIN_COMMENT, oid_list, piece_hashes, with_sizes};
use crate::checksum::hash_of;
use crate::error::Result;
use crate::server::Server;

/// The journal's key for the digest of the stamps that the last cutover carried away from this database.
const DIGEST_KEY: &str = "carry.large_objects";

/// A number for each large object, which changes with its contents, owner, privileges and comment.
pub(super) struct Stamps {
    /// Whether the contents are represented by the transactions that wrote them. Otherwise they had to be hashed.
    uses_xmin: bool,
    by_oid: BTreeMap<u32, u64>,
}

impl Stamps {
    pub(super) fn count(&self) -> usize {
        self.by_oid.len()
    }

    /// Returns the objects that were created, changed or deleted.
    pub(super) fn changed_since(&self, earlier: &Stamps) -> BTreeSet<u32> {
        let all = self.by_oid.keys().chain(earlier.by_oid.keys()).copied();
        all.filter(|oid| self.by_oid.get(oid) != earlier.by_oid.get(oid)).collect()
    }

    fn digest(&self) -> String {
        let sum = self.by_oid.values().copied().fold(0, u64::wrapping_add);
        format!("{} {sum}", if self.uses_xmin { "xmin" } else { "hash" })
    }
}

impl Server {
    /// Returns whether this user can see which transactions wrote the large objects. A transaction must be open.
    pub(super) async fn shows_page_writers(&mut self) -> Result<bool> {
        Ok(self.attempt("SELECT xmin FROM pg_largeobject LIMIT 1").await?.is_ok())
    }

    /// Reads the stamps in the open transaction, which must keep its snapshot.
    pub(super) async fn stamps(&mut self, uses_xmin: bool) -> Result<Stamps> {
        let mut by_oid = BTreeMap::new();
        for oids in self.large_object_oids().await?.chunks(BATCH_OBJECTS) {
            let list = oid_list(oids);
            let (contents, objects) = if uses_xmin {
                let objects = format!(
                    "(SELECT * FROM pg_largeobject_metadata WHERE oid = ANY ({list})) m LEFT JOIN (
                         SELECT loid, sum(hashtextextended(xmin::text, pageno)) AS writers FROM pg_largeobject WHERE loid = ANY ({list}) GROUP BY loid
                     ) p ON p.loid = m.oid"
                );
                ("p.writers".to_owned(), objects)
            } else {
                (piece_hashes(), with_sizes(oids))
            };
            let stamp =
                hash_of(&format!("ROW(m.oid, m.lomowner, m.lomacl::text, d.description, {contents})::text"));
            for row in self.query(&format!("SELECT m.oid, {stamp} FROM {objects} {JOIN_COMMENT}")).await? {
                by_oid.insert(self.number(&row, 0)?, self.number(&row, 1)?);
            }
        }
        Ok(Stamps { uses_xmin, by_oid })
    }

    pub(super) async fn note_stamps(&mut self, stamps: &Stamps) -> Result<()> {
        let digest = stamps.digest();
        if self.journal_get(DIGEST_KEY).await?.as_ref() != Some(&digest) {
            self.journal_set(DIGEST_KEY, &digest).await?;
        }
        Ok(())
    }

    pub(super) async fn forget_stamps(&mut self) -> Result<()> {
        self.journal_remove(DIGEST_KEY).await
    }

    /// Returns whether the large objects of a side that has given up the writes have changed since then. No trigger can
    /// prevent that, and PostgreSQL up to 15 allows it even in a read-only transaction.
    pub(crate) async fn has_late_large_objects(&mut self) -> Result<bool> {
        let Some(digest) = self.journal_get(DIGEST_KEY).await? else { return Ok(false) };
        self.query(BEGIN_SNAPSHOT).await?;
        let stamps = self.stamps(digest.starts_with("xmin")).await;
        self.query("ROLLBACK").await?;
        Ok(stamps?.digest() != digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_changed_and_deleted_objects_are_found() {
        let stamps = |pairs: [(u32, u64); 3]| Stamps { uses_xmin: true, by_oid: pairs.into() };
        let (earlier, now) = (stamps([(1, 10), (2, 20), (3, 30)]), stamps([(2, 20), (3, 31), (4, 40)]));
        assert_eq!(now.changed_since(&earlier), BTreeSet::from([1, 3, 4]));
        assert_ne!(now.digest(), earlier.digest());
    }
}

//! Tests that a hash-partitioned table keeps the routing with which it was created.

use sextant_catalog::TableInfo;
use sextant_values::key::KeyOrder;

use super::*;

/// Stores the key of a table without partitions as formats before 26 did.
async fn give_old_routing(c: &mut Client, name: &str) {
    let oid = c.sql(&format!("select '{name}'::regclass::oid")).await.parse().unwrap();
    let table = c.db.catalog.view(None).table(oid).unwrap().clone();
    let mut changed = TableInfo::clone(&table);
    Arc::make_mut(changed.partitioning.as_mut().unwrap()).keys[0].order = KeyOrder::default();
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    c.db.catalog.alter_table(&mut txn, &table, changed).await.unwrap();
    c.db.catalog.commit_ddl_step(txn).await.unwrap();
}

#[tokio::test]
async fn old_and_new_tables_keep_their_routing_after_a_restart() {
    let store = MemoryStore::new();
    let mut c = open(&store).await;
    for (name, ty) in [("earlier", "uuid"), ("later", "uuid"), ("bytes", "bytea")] {
        c.sql(&format!("create table {name} (k {ty}) partition by hash (k)")).await;
    }
    give_old_routing(&mut c, "earlier").await;
    let mut c = open(&store.crash()).await;
    // PostgreSQL hashes the bytes of a uuid. The old routing hashes its index key, which has one more.
    for (t, marker) in [("earlier", "01"), ("later", "")] {
        let keys = |remainder: u32| {
            format!(
            "select md5(g::text)::uuid as id from generate_series(1, 40) g
             where satisfies_hash_partition('bytes'::regclass, 2, {remainder}, decode('{marker}' || md5(g::text), 'hex'))"
        )
        };
        c.run(&[
            &format!("alter table {t} rename k to id"),
            &format!("create table {t}0 partition of {t} for values with (modulus 2, remainder 0)"),
            &format!("insert into {t} {}", keys(0)),
            &format!("create table {t}1 as {}", keys(1)),
            &format!("alter table {t} attach partition {t}1 for values with (modulus 2, remainder 1)"),
        ])
        .await;
        assert_eq!(
            c.sql(&format!("select bool_and(satisfies_hash_partition('{t}'::regclass, 2, 1, id)) from {t}1"))
                .await,
            "t"
        );
        for id in c.sql(&format!("select id from {t}")).await.lines() {
            assert_eq!(c.sql(&format!("select count(*) from {t} where id = '{id}'")).await, "1");
        }
    }
}

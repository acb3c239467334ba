//! Tests the creation of a session's temporary schema.

use super::*;

#[tokio::test]
async fn any_object_can_be_the_first_in_the_temporary_schema() {
    let mut first = open(&prepared_store()).await;
    first.sql("create table t (a int, b int)").await;
    for (object, catalog, column) in [
        ("text search configuration pg_temp.x (copy = english)", "pg_ts_config", "cfgnamespace"),
        ("collation pg_temp.x from \"C\"", "pg_collation", "collnamespace"),
        (
            "operator pg_temp.=== (leftarg = int, rightarg = int, function = int4eq)",
            "pg_operator",
            "oprnamespace",
        ),
        ("statistics pg_temp.x on a, b from t", "pg_statistic_ext", "stxnamespace"),
    ] {
        let mut c = Client::new(&first.db);
        c.sql(&format!("create {object}")).await;
        let count = format!("select count(*) from {catalog} where {column} = pg_my_temp_schema()");
        assert_eq!(c.sql(&count).await, "1", "{object}");
    }
}

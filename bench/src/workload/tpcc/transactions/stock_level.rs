//! The read-only Stock-Level transaction (clause 2.8): counts the items of a district's last 20 orders that are low in stock.
//!
//! The standard's sample program joins order lines with stock. Here the item IDs are read first and then looked up, on all systems
//! alike, so that the result does not depend on the planner's join order.

use tokio_postgres::types::ToSql;
use tokio_postgres::{Client, Error, Statement};

use super::super::rng::TpccRandom;

/// Number of items looked up per statement. The last chunk is padded with duplicates, which do not affect the count.
const AT_ONCE: usize = 40;

#[derive(Debug, Clone)]
pub(in super::super) struct Input {
    w_id: i32,
    d_id: i32,
    threshold: i32,
}

impl Input {
    pub(super) fn draw(rng: &mut TpccRandom, w_id: i32, d_id: i32) -> Input {
        Input { w_id, d_id, threshold: rng.between(10, 20) }
    }

    /// Calls `tpcc_stock_level`.
    pub(super) async fn call(&self, client: &Client, routine: &Statement) -> Result<(), Error> {
        client.query_one(routine, &[&self.w_id, &self.d_id, &self.threshold]).await?;
        Ok(())
    }
}

pub(in super::super) struct StockLevel {
    district: Statement,
    items: Statement,
    short: Statement,
}

impl StockLevel {
    pub(super) async fn prepare(client: &Client) -> Result<StockLevel, Error> {
        let places: Vec<String> = (0..AT_ONCE).map(|n| format!("${}", n + 3)).collect();
        let short = format!(
            "select count(*) from stock where s_w_id = $1 and s_quantity < $2 and s_i_id in ({})",
            places.join(", ")
        );
        Ok(StockLevel {
            district: client
                .prepare("select d_next_o_id from district where d_w_id = $1 and d_id = $2")
                .await?,
            items: client
                .prepare(
                    "select distinct ol_i_id from order_line \
                     where ol_w_id = $1 and ol_d_id = $2 and ol_o_id >= $3 and ol_o_id < $4",
                )
                .await?,
            short: client.prepare(&short).await?,
        })
    }

    pub(super) async fn run(&self, client: &mut Client, input: &Input) -> Result<(), Error> {
        let Input { w_id, d_id, threshold } = input;
        let txn = client.transaction().await?;
        let next: i32 = txn.query_one(&self.district, &[w_id, d_id]).await?.try_get(0)?;
        let rows = txn.query(&self.items, &[w_id, d_id, &(next - 20), &next]).await?;
        let items: Vec<i32> = rows.iter().map(|row| row.try_get(0)).collect::<Result<_, Error>>()?;
        let mut short = 0;
        for items in items.chunks(AT_ONCE) {
            let mut values: Vec<&(dyn ToSql + Sync)> = vec![w_id, threshold];
            values.extend(items.iter().cycle().take(AT_ONCE).map(|item| item as &(dyn ToSql + Sync)));
            let counted: i64 = txn.query_one(&self.short, &values).await?.try_get(0)?;
            short += counted;
        }
        // The terminal would display this count.
        std::hint::black_box(short);
        txn.commit().await
    }
}

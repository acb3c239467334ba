//! Checks that every order whose commit was acknowledged is in the database. The consistency conditions cannot show this, because
//! they still hold after whole transactions are lost.

use std::collections::BTreeSet;

use tokio_postgres::Error;

use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

/// A committed order. The ID of a lost order would be given to the next one, so the customer and the lines are compared too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Order {
    /// The IDs of the warehouse and the district.
    pub(super) district: (i32, i32),
    pub(super) id: i32,
    pub(super) customer: i32,
    pub(super) lines: i32,
}

/// Fails unless the database has all orders in `acknowledged`.
pub(super) async fn check(target: &ConnectionParams, acknowledged: &mut [Order]) -> Result<(), BenchError> {
    acknowledged.sort_unstable();
    let read = async {
        let (client, mut lost) = (sql::connect(target).await?, Vec::new());
        for orders in acknowledged.chunk_by(|a, b| a.district == b.district) {
            let (district, mut stored) = (orders[0].district, BTreeSet::new());
            let select = "select o_id, o_c_id, o_ol_cnt from orders where o_w_id = $1 and o_d_id = $2";
            for row in client.query(select, &[&district.0, &district.1]).await? {
                stored.insert(Order {
                    district,
                    id: row.try_get(0)?,
                    customer: row.try_get(1)?,
                    lines: row.try_get(2)?,
                });
            }
            lost.extend(missing(orders, stored));
        }
        Ok::<_, Error>(lost)
    };
    let lost = read.await.map_err(sql::failed("cannot read the orders"))?;
    let Some(first) = lost.first() else { return Ok(()) };
    Err(BenchError::Peer(format!(
        "{} acknowledged orders were lost, such as {first:?}: this is a bug in Sextant, please report it",
        lost.len()
    )))
}

/// Returns the acknowledged orders that have no stored order of their own.
fn missing(acknowledged: &[Order], mut stored: BTreeSet<Order>) -> Vec<Order> {
    acknowledged.iter().copied().filter(|order| !stored.remove(order)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_order_is_found_even_if_its_id_was_used_again() {
        let order = |id, customer| Order { district: (1, 1), id, customer, lines: 5 };
        let lost = |acknowledged: &[Order]| missing(acknowledged, [order(1, 7), order(2, 8)].into());
        assert!(lost(&[order(1, 7)]).is_empty(), "an order may be stored without an acknowledgement");
        assert_eq!(lost(&[order(1, 7), order(3, 9)]), [order(3, 9)]);
        assert_eq!(lost(&[order(2, 9)]), [order(2, 9)]);
        assert_eq!(lost(&[order(2, 8), order(2, 8)]), [order(2, 8)]);
    }
}

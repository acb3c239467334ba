//! Selects a customer by ID or, in 60% of cases, by last name. Among customers with that last name, the middle one by first name
//! is chosen (clause 2.5.2.2).

use tokio_postgres::{Client, Error, Statement, Transaction};

use super::super::rng::TpccRandom;
use super::super::size::Size;

/// How a transaction identifies its customer: by ID or by last name.
#[derive(Debug, Clone)]
pub(super) enum CustomerKey {
    Number(i32),
    Last(String),
}

impl CustomerKey {
    pub(super) fn draw(rng: &mut TpccRandom, size: Size) -> CustomerKey {
        if rng.percent(60) {
            CustomerKey::Last(rng.last_name(size))
        } else {
            CustomerKey::Number(rng.customer(size))
        }
    }

    /// Returns the two arguments by which a stored routine finds the customer.
    pub(super) fn id_or_last_name(&self) -> (Option<i32>, Option<&str>) {
        match self {
            CustomerKey::Number(number) => (Some(*number), None),
            CustomerKey::Last(last) => (None, Some(last.as_str())),
        }
    }
}

/// The prepared statement that looks up customers by last name.
pub(super) struct CustomerLookup(Statement);

impl CustomerLookup {
    pub(super) async fn prepare(client: &Client) -> Result<CustomerLookup, Error> {
        let by_name =
            "select c_id from customer where c_w_id = $1 and c_d_id = $2 and c_last = $3 order by c_first";
        client.prepare(by_name).await.map(CustomerLookup)
    }

    /// Returns the customer's ID, or `None` if no customer in the district has the name.
    pub(super) async fn number(
        &self,
        txn: &Transaction<'_>,
        (w_id, d_id): (i32, i32),
        named: &CustomerKey,
    ) -> Result<Option<i32>, Error> {
        let last = match named {
            CustomerKey::Number(number) => return Ok(Some(*number)),
            CustomerKey::Last(last) => last,
        };
        let rows = txn.query(&self.0, &[&w_id, &d_id, last]).await?;
        let middle = rows.len().div_ceil(2).checked_sub(1).and_then(|at| rows.get(at));
        middle.map(|row| row.try_get(0)).transpose()
    }
}

//! The five TPC-C transactions. Each file defines one transaction's input, statements and control flow.
//!
//! Invariants: the input is generated beforehand, so a retry runs the same transaction; only the last statement commits.

mod customer;
mod delivery;
mod new_order;
mod order_status;
mod payment;
mod stock_level;

use tokio_postgres::{Client, Error, Statement};

use super::orders::Order;
use super::rng::TpccRandom;
use super::size::Size;
pub(super) use delivery::Delivery;
pub(super) use new_order::NewOrder;
pub(super) use order_status::OrderStatus;
pub(super) use payment::Payment;
pub(super) use stock_level::StockLevel;

/// The transaction names in report order. TPC-C's throughput metric counts the first.
pub(super) const NAMES: [&str; 5] = ["new-order", "payment", "order-status", "delivery", "stock-level"];

/// The percentage of each transaction type. Clause 5.2.3 requires at least 43, 4, 4 and 4 for the types other than new-order.
const MIX: [i32; 5] = [45, 43, 4, 4, 4];

/// The calls of the routines in `routines.sql`, in the order of [`NAMES`].
const CALLS: [&str; 5] = [
    "select * from tpcc_new_order($1, $2, $3, $4, $5, $6)",
    "select tpcc_payment($1, $2, $3, $4, $5, $6, $7)",
    "select * from tpcc_order_status($1, $2, $3, $4)",
    "select tpcc_delivery($1, $2)",
    "select tpcc_stock_level($1, $2, $3)",
];

/// A transaction to run, with its input.
#[derive(Debug, Clone)]
pub(super) enum Job {
    NewOrder(new_order::Input),
    Payment(payment::Input),
    OrderStatus(order_status::Input),
    Delivery(delivery::Input),
    StockLevel(stock_level::Input),
}

impl Job {
    /// Picks a random transaction for a terminal of warehouse `w_id`. Stock-Level always uses the terminal's district `d_id`.
    pub(super) fn draw(rng: &mut TpccRandom, size: Size, w_id: i32, d_id: i32) -> Job {
        match kind(rng.between(1, 100)) {
            0 => Job::NewOrder(new_order::Input::draw(rng, size, w_id)),
            1 => Job::Payment(payment::Input::draw(rng, size, w_id)),
            2 => Job::OrderStatus(order_status::Input::draw(rng, size, w_id)),
            3 => Job::Delivery(delivery::Input::draw(rng, w_id)),
            _ => Job::StockLevel(stock_level::Input::draw(rng, w_id, d_id)),
        }
    }

    /// Runs the transaction as one call of its routine.
    async fn call(&self, client: &Client, routine: &Statement) -> Result<Option<Order>, Error> {
        let outcome = match self {
            Job::NewOrder(input) => return input.call(client, routine).await,
            Job::Payment(input) => input.call(client, routine).await,
            Job::OrderStatus(input) => input.call(client, routine).await,
            Job::Delivery(input) => input.call(client, routine).await,
            Job::StockLevel(input) => input.call(client, routine).await,
        };
        outcome.map(|()| None)
    }

    pub(super) fn is_read_only(&self) -> bool {
        matches!(self, Job::OrderStatus(_) | Job::StockLevel(_))
    }

    /// Returns the transaction type's index in [`NAMES`].
    pub(super) fn kind(&self) -> usize {
        match self {
            Job::NewOrder(_) => 0,
            Job::Payment(_) => 1,
            Job::OrderStatus(_) => 2,
            Job::Delivery(_) => 3,
            Job::StockLevel(_) => 4,
        }
    }
}

/// Maps a number from 1 to 100 to a transaction type according to `MIX`.
fn kind(drawn: i32) -> usize {
    let below = MIX.iter().scan(0, |sum, share| {
        *sum += share;
        Some(*sum)
    });
    below.take_while(|bound| *bound < drawn).count()
}

/// All five transactions, prepared on one connection.
pub(super) enum Prepared {
    Statements(Box<Statements>),
    /// The statements of [`CALLS`].
    Calls(Vec<Statement>),
}

impl Prepared {
    pub(super) async fn on(client: &Client, calls_routines: bool) -> Result<Prepared, Error> {
        if !calls_routines {
            return Ok(Prepared::Statements(Box::new(Statements::on(client).await?)));
        }
        let mut calls = Vec::new();
        for call in CALLS {
            calls.push(client.prepare(call).await?);
        }
        Ok(Prepared::Calls(calls))
    }

    /// Runs one transaction and commits it. An order for a nonexistent item is rolled back instead. Returns the order that a
    /// New-Order committed.
    pub(super) async fn run(&self, client: &mut Client, job: &Job) -> Result<Option<Order>, Error> {
        match self {
            Prepared::Statements(statements) => statements.run(client, job).await,
            Prepared::Calls(calls) => job.call(client, &calls[job.kind()]).await,
        }
    }
}

/// The statements that a terminal sends one by one.
pub(super) struct Statements {
    new_order: NewOrder,
    payment: Payment,
    order_status: OrderStatus,
    delivery: Delivery,
    stock_level: StockLevel,
}

impl Statements {
    async fn on(client: &Client) -> Result<Statements, Error> {
        Ok(Statements {
            new_order: NewOrder::prepare(client).await?,
            payment: Payment::prepare(client).await?,
            order_status: OrderStatus::prepare(client).await?,
            delivery: Delivery::prepare(client).await?,
            stock_level: StockLevel::prepare(client).await?,
        })
    }

    async fn run(&self, client: &mut Client, job: &Job) -> Result<Option<Order>, Error> {
        let outcome = match job {
            Job::NewOrder(input) => return self.new_order.run(client, input).await,
            Job::Payment(input) => self.payment.run(client, input).await,
            Job::OrderStatus(input) => self.order_status.run(client, input).await,
            Job::Delivery(input) => self.delivery.run(client, input).await,
            Job::StockLevel(input) => self.stock_level.run(client, input).await,
        };
        outcome.map(|()| None)
    }
}

/// Returns a warehouse other than `w_id` with a probability of `of_hundred` percent, if there is one, and otherwise `w_id`.
fn remote(rng: &mut TpccRandom, size: Size, w_id: i32, of_hundred: i32) -> i32 {
    if size.warehouses == 1 || !rng.percent(of_hundred) {
        return w_id;
    }
    let other = rng.between(1, size.warehouses - 1);
    if other < w_id { other } else { other + 1 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mix_is_that_of_the_standard() {
        let mut counts = [0; 5];
        (1..=100).for_each(|drawn| counts[kind(drawn)] += 1);
        assert_eq!(counts, MIX);
    }

    #[test]
    fn a_remote_warehouse_is_another_one() {
        let (mut rng, size) = (TpccRandom::new(1), Size { warehouses: 3, items: 100, customers: 10 });
        let drawn: Vec<i32> = (0..300).map(|_| remote(&mut rng, size, 2, 100)).collect();
        assert!(drawn.contains(&1) && drawn.contains(&3) && !drawn.contains(&2));
        assert_eq!(remote(&mut rng, Size { warehouses: 1, ..size }, 1, 100), 1);
    }
}

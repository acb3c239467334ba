//! Populates the TPC-C tables with COPY, as specified in clause 4.3.3.

use std::fmt::{Arguments, Write};
use std::pin::Pin;

use bytes::Bytes;
use futures_util::SinkExt;
use tokio_postgres::{Client, CopyInSink, Error};

use super::rng::TpccRandom;
use super::schema::{DROP, KEYS, TABLES};
use super::size::{DISTRICTS, Size};
use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

/// Bytes of COPY data sent in one message.
const CHUNK: usize = 256 << 10;
/// The timestamp of all initial rows.
const THEN: &str = "2026-01-01 00:00:00";

/// The five transactions in PL/pgSQL.
const ROUTINES: &str = include_str!("routines.sql");

/// Drops, recreates and fills the tables.
pub(super) async fn load(
    target: &ConnectionParams,
    size: Size,
    with_routines: bool,
) -> Result<(), BenchError> {
    let filled = async {
        let client = sql::connect(target).await?;
        client.batch_execute(DROP).await?;
        for statement in TABLES {
            client.batch_execute(statement).await?;
        }
        let mut rng = TpccRandom::new(1);
        items(&client, &mut rng, size).await?;
        for w_id in 1..=size.warehouses {
            warehouse(&client, &mut rng, w_id).await?;
            stock(&client, &mut rng, w_id, size).await?;
            customers(&client, &mut rng, w_id, size).await?;
            orders(&client, &mut rng, w_id, size).await?;
        }
        for statement in KEYS {
            client.batch_execute(statement).await?;
        }
        if with_routines {
            client.batch_execute(ROUTINES).await?;
        }
        client.batch_execute("vacuum analyze").await
    };
    filled.await.map_err(sql::failed("cannot load TPC-C's tables"))
}

/// A buffered COPY into one table.
struct CopyWriter {
    sink: Pin<Box<CopyInSink<Bytes>>>,
    rows: String,
}

impl CopyWriter {
    async fn of(client: &Client, table: &str) -> Result<CopyWriter, Error> {
        let sink = client.copy_in(&format!("copy {table} from stdin")).await?;
        Ok(CopyWriter { sink: Box::pin(sink), rows: String::with_capacity(2 * CHUNK) })
    }

    /// Appends a row of tab-separated columns.
    fn add(&mut self, row: Arguments<'_>) {
        // Writing to a `String` cannot fail.
        let _ = writeln!(self.rows, "{row}");
    }

    async fn send_full(&mut self) -> Result<(), Error> {
        if self.rows.len() < CHUNK { Ok(()) } else { self.send().await }
    }

    async fn send(&mut self) -> Result<(), Error> {
        let rows = std::mem::replace(&mut self.rows, String::with_capacity(2 * CHUNK));
        self.sink.send(rows.into()).await
    }

    async fn finish(mut self) -> Result<(), Error> {
        self.send().await?;
        self.sink.as_mut().finish().await.map(|_| ())
    }
}

/// Returns random address columns: two streets, city, state and zip code.
fn address(rng: &mut TpccRandom) -> String {
    let (streets, city) = ((rng.text(10, 20), rng.text(10, 20)), rng.text(10, 20));
    format!("{}\t{}\t{city}\t{}\t{}", streets.0, streets.1, rng.text(2, 2), rng.zip())
}

/// Returns a random rate from 0.0000 to `most` / 10,000.
fn rate(rng: &mut TpccRandom, most: i32) -> String {
    format!("0.{:04}", rng.between(0, most))
}

async fn items(client: &Client, rng: &mut TpccRandom, size: Size) -> Result<(), Error> {
    let mut rows = CopyWriter::of(client, "item").await?;
    for i_id in 1..=size.items {
        let (image, name, price) = (rng.between(1, 10_000), rng.text(14, 24), rng.between(100, 10_000));
        let price = format!("{}.{:02}", price / 100, price % 100);
        rows.add(format_args!("{i_id}\t{image}\t{name}\t{price}\t{}", rng.data()));
        rows.send_full().await?;
    }
    rows.finish().await
}

async fn warehouse(client: &Client, rng: &mut TpccRandom, w_id: i32) -> Result<(), Error> {
    let mut rows = CopyWriter::of(client, "warehouse").await?;
    let (name, address, tax) = (rng.text(6, 10), address(rng), rate(rng, 2000));
    rows.add(format_args!("{w_id}\t{name}\t{address}\t{tax}\t300000.00"));
    rows.finish().await
}

async fn stock(client: &Client, rng: &mut TpccRandom, w_id: i32, size: Size) -> Result<(), Error> {
    let mut rows = CopyWriter::of(client, "stock").await?;
    for i_id in 1..=size.items {
        let quantity = rng.between(10, 100);
        let districts: Vec<String> = (0..DISTRICTS).map(|_| rng.text(24, 24)).collect();
        let districts = districts.join("\t");
        rows.add(format_args!("{w_id}\t{i_id}\t{quantity}\t{districts}\t0\t0\t0\t{}", rng.data()));
        rows.send_full().await?;
    }
    rows.finish().await
}

/// Loads a warehouse's customers, with one history row for each.
async fn customers(client: &Client, rng: &mut TpccRandom, w_id: i32, size: Size) -> Result<(), Error> {
    let mut rows = CopyWriter::of(client, "customer").await?;
    for (d_id, c_id) in each(size) {
        let (first, last) = (rng.text(8, 16), rng.last_name_at_load(c_id));
        let (address, phone) = (address(rng), rng.phone());
        let credit = if rng.percent(10) { "BC" } else { "GC" };
        let (discount, data) = (rate(rng, 5000), rng.text(300, 500));
        rows.add(format_args!(
            "{w_id}\t{d_id}\t{c_id}\t{first}\tOE\t{last}\t{address}\t{phone}\t{THEN}\t{credit}\t50000.00\t\
             {discount}\t-10.00\t10.00\t1\t0\t{data}"
        ));
        rows.send_full().await?;
    }
    rows.finish().await?;
    let mut rows = CopyWriter::of(client, "history").await?;
    for (d_id, c_id) in each(size) {
        let data = rng.text(12, 24);
        rows.add(format_args!("{c_id}\t{d_id}\t{w_id}\t{d_id}\t{w_id}\t{THEN}\t10.00\t{data}"));
        rows.send_full().await?;
    }
    rows.finish().await
}

/// Iterates over the (district ID, customer or order ID) pairs of a warehouse.
fn each(size: Size) -> impl Iterator<Item = (i32, i32)> {
    (1..=DISTRICTS).flat_map(move |d_id| (1..=size.customers).map(move |c_id| (d_id, c_id)))
}

/// Loads a warehouse's districts and one order per customer. The newest orders are undelivered.
async fn orders(client: &Client, rng: &mut TpccRandom, w_id: i32, size: Size) -> Result<(), Error> {
    let first_new = size.customers - size.undelivered() + 1;
    let mut districts = CopyWriter::of(client, "district").await?;
    for d_id in 1..=DISTRICTS {
        let (name, address, tax) = (rng.text(6, 10), address(rng), rate(rng, 2000));
        let next = size.customers + 1;
        districts.add(format_args!("{w_id}\t{d_id}\t{name}\t{address}\t{tax}\t30000.00\t{next}"));
    }
    districts.finish().await?;
    let mut new = CopyWriter::of(client, "new_order").await?;
    for (d_id, o_id) in each(size).filter(|(_, o_id)| *o_id >= first_new) {
        new.add(format_args!("{w_id}\t{d_id}\t{o_id}"));
    }
    new.finish().await?;

    let mut lines_of = Vec::new();
    let mut rows = CopyWriter::of(client, "orders").await?;
    for d_id in 1..=DISTRICTS {
        for (o_id, c_id) in (1..).zip(rng.permutation(size.customers)) {
            let lines = rng.between(5, 15);
            let carrier = if o_id < first_new { rng.between(1, 10).to_string() } else { "\\N".into() };
            rows.add(format_args!("{w_id}\t{d_id}\t{o_id}\t{c_id}\t{THEN}\t{carrier}\t{lines}\t1"));
            lines_of.push((d_id, o_id, lines));
            rows.send_full().await?;
        }
    }
    rows.finish().await?;
    let mut rows = CopyWriter::of(client, "order_line").await?;
    for (d_id, o_id, number) in
        lines_of.into_iter().flat_map(|(d, o, lines)| (1..=lines).map(move |n| (d, o, n)))
    {
        let (i_id, info) = (rng.between(1, size.items), rng.text(24, 24));
        let cents = rng.between(1, 999_999);
        let (delivered, amount) = match o_id < first_new {
            true => (THEN, "0.00".to_owned()),
            false => ("\\N", format!("{}.{:02}", cents / 100, cents % 100)),
        };
        rows.add(format_args!(
            "{w_id}\t{d_id}\t{o_id}\t{number}\t{i_id}\t{w_id}\t{delivered}\t5\t{amount}\t{info}"
        ));
        rows.send_full().await?;
    }
    rows.finish().await
}

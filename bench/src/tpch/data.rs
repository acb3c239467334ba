//! Generates the rows of the TPC-H tables, as the standard's generator does, and loads them with COPY.

use std::fmt::Display;
use std::pin::pin;

use bytes::{BufMut, Bytes, BytesMut};
use futures_util::SinkExt;
use tokio_postgres::Client;
use tpchgen::generators::{
    CustomerGenerator, LineItemGenerator, NationGenerator, OrderGenerator, PartGenerator, PartSuppGenerator,
    RegionGenerator, SupplierGenerator,
};

use crate::BenchError;
use crate::sql::failed;

/// Size of a CopyData message in bytes.
const MESSAGE: usize = 64 << 10;

/// Fills the tables, which must exist and be empty.
pub(super) async fn copy(client: &Client, scale: f64) -> Result<(), BenchError> {
    fill(client, "region", RegionGenerator::new(scale, 1, 1).iter()).await?;
    fill(client, "nation", NationGenerator::new(scale, 1, 1).iter()).await?;
    fill(client, "part", PartGenerator::new(scale, 1, 1).iter()).await?;
    fill(client, "supplier", SupplierGenerator::new(scale, 1, 1).iter()).await?;
    fill(client, "partsupp", PartSuppGenerator::new(scale, 1, 1).iter()).await?;
    fill(client, "customer", CustomerGenerator::new(scale, 1, 1).iter()).await?;
    fill(client, "orders", OrderGenerator::new(scale, 1, 1).iter()).await?;
    fill(client, "lineitem", LineItemGenerator::new(scale, 1, 1).iter()).await
}

async fn fill(
    client: &Client,
    table: &str,
    rows: impl Iterator<Item = impl Display>,
) -> Result<(), BenchError> {
    let what = || failed(format!("cannot fill {table}"));
    let copy = format!("COPY {table} FROM STDIN WITH (DELIMITER '|')");
    let mut sink = pin!(client.copy_in::<_, Bytes>(&copy).await.map_err(what())?);
    let mut message = BytesMut::with_capacity(MESSAGE + 1024);
    for row in rows {
        // The generator also writes a `|` after the last column, which COPY does not accept.
        message.put_slice(row.to_string().trim_end_matches('|').as_bytes());
        message.put_u8(b'\n');
        if message.len() >= MESSAGE {
            sink.send(message.split().freeze()).await.map_err(what())?;
        }
    }
    sink.send(message.freeze()).await.map_err(what())?;
    sink.finish().await.map_err(what()).map(|_| ())
}

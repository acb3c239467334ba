//! Checks isolation with histories of transactions that append to lists and read them, following Elle (Kingsbury and Alvaro, VLDB
//! 2020). A list records the order of its own writes, so dependencies between transactions are exact and every reported anomaly is
//! real.
//!
//! | module | purpose |
//! | --- | --- |
//! | `history` | the clients' operations and results |
//! | `lists` | the append order of each list; anomalies that no order explains |
//! | `graph` | the dependency graph and its cycles |
//! | `check` | the anomalies that each level forbids |
//! | `run` | generates histories on a real engine |

mod check;
mod graph;
mod history;
mod lists;
mod run;

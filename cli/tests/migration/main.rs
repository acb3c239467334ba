//! Tests `sextant migrate` between real servers. `PG18_BIN` names the programs of PostgreSQL 18, whose tests are skipped without it.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`harness`] | the servers, SQL sessions and the command |
//! | [`applying`] | a subscription changes exactly the right row, or stops |
//! | [`owners`] | changes that a table's owner may not make, and the role as which its code runs |
//! | [`consumers`] | what the consumers of slots rely on |
//! | [`following`] | tables and replica identities change during a migration |
//! | [`carried`], [`jobs`] | what replication does not carry, and scheduled jobs |
//! | [`round_trip`] | a plain database moves in and back |
//! | [`checks`] | what the check finds, and the statements that it prints |
//! | [`roles`] | the roles of users and providers, and their later changes |
//! | [`schemas`] | the rehearsal, and DDL that reaches one side or both |
//! | [`cutover`] | interrupted pauses, the fence, and repeated moves |
//! | [`seeded`] | drawn databases move under writes, DDL and kills |

mod applying;
mod carried;
mod checks;
mod consumers;
mod cutover;
mod following;
mod harness;
mod jobs;
mod owners;
mod roles;
mod round_trip;
mod schemas;
mod seeded;

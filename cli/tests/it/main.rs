//! Tests of whole clusters: real processes on loopback, real clients, real signals.
//!
//! | module | idea |
//! | --- | --- |
//! | [`cluster`], [`turn`] | a cluster for a test, gone when the test ends; how many run at a time |
//! | [`dropping`] | a volume is dropped: nothing is left on storage nodes, its engine ends |
//! | [`dev`] | start, stop, start again; what `sextant dev` promises |
//! | [`status`] | what `sextant status` shows |
//! | [`faults`] | SIGKILL of a zone, of the engine, of everything; a paused engine is fenced |
//! | [`failover`] | which engine writes next: tiers, switchover, promotion |
//! | [`backups`] | exact times, names through rewinds, backups under faults |
//! | [`fire`] | half a minute of all faults, and the oracle's verdict |
//! | [`observing`], [`panels`] | metrics, dashboards, lists and logs of a healthy cluster |
//! | [`losing`], [`prometheus`], [`browser`] | health, alerts, panels and the console, while one thing after another is lost |
//! | [`verify`] | `sextant verify` on a healthy cluster and on one that lost a zone |
//! | [`replacing`] | a storage node lost for good is replaced under load |
//! | [`operating`] | storage nodes are asked about, drained and removed; processes tell their settings |
//! | [`members`] | a metadata member is replaced; maintenance, zones, placement and settings of a cluster that runs |
//! | [`replicas`] | read replicas follow the writer, and one takes over |
//! | [`reports`] | storage nodes filter the rows of a table that is too large for the cache |
//! | [`audit`] | who changed what, and who was not let in, is known after the engine has gone |
//! | [`regions`] | a volume follows one of another cluster, takes its place, and is followed by it |
//! | [`resting`] | engines that nobody uses rest, and go on for the next client |
//! | [`routing`] | sessions at the router outlive a switchover and a killed writer |
//! | [`scaling`] | replicas come and go by load, and clients go on |
//! | [`healing`] | storage nodes that were away or rot get what they lack from each other, the engine dead |
//! | [`kept_data`] | data folders of earlier formats open whole |
//! | [`checking`] | broken definitions fail alone, and `sextant check` leads to their repair |
//! | [`tails`] | a volume of three full segments and three tails keeps the same promises |
//! | [`encrypted`] | storage nodes leave no plain text on their disks, and want their key |
//! | [`branching`] | clones, a rewind and back, and a restore once the cluster is gone |
//! | [`every_second`] | every second of a recorded time, looked back at |
//! | [`configuration`] | exit code 2 for what cannot work; names as addresses |
//! | [`copied_folders`] | a copy of a live process's data folder is started beside it |
//! | [`bad_input`] | garbage, unknown keys, foreign folders, taken ports |
//! | [`inside`] | TLS between the processes: strangers, half-open connections, new certificates |
//! | [`bench`] | every benchmark of whole clusters runs to its end |
//! | [`warming`] | page caches outlive a killed engine and a change of the writer |
//! | [`clients`] | unmodified psql and pgbench, where installed |

mod audit;
mod backups;
mod bad_input;
mod bench;
mod branching;
mod browser;
mod checking;
mod clients;
mod cluster;
mod configuration;
mod copied_folders;
mod dev;
mod dropping;
mod encrypted;
mod every_second;
mod failover;
mod faults;
mod fire;
mod healing;
mod inside;
mod kept_data;
mod losing;
mod members;
mod observing;
mod operating;
mod panels;
mod prometheus;
mod regions;
mod replacing;
mod replicas;
mod reports;
mod resting;
mod routing;
mod scaling;
mod status;
mod tails;
mod turn;
mod verify;
mod warming;

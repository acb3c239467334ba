//! Tests of whole clusters, with real processes on loopback, real clients and real signals.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`cluster`] | additions to the clusters of `sextant-testkit` |
//! | [`architecture`], [`configuration_page`], [`dashboards`] | the layers of the crates; the manual's configuration keys; dashboards and alerts |
//! | [`values_layers`] | the layers of the modules of `engine/values` |
//! | [`dropping`] | dropping a volume frees its storage and stops its engine |
//! | [`dev`] | starting, stopping and restarting with `sextant dev` |
//! | [`serving`], [`rolling_upgrade`] | `sextant serve` and `sextant upgrade` |
//! | [`deploying`] | `sextant deploy plan`, the installation of its files, and `sextant doctor` |
//! | [`masking`], [`schema_diff`] | masked and schema-only branches; `sextant branch diff` |
//! | [`status`] | the output of `sextant status` |
//! | [`health`], [`disasters`] | findings while every process runs; the commands of the manual's page on disasters |
//! | [`processes`] | health misses routers and replicas that should run, and knows when their certificates expire |
//! | [`purge_holders`], [`writer_changes`] | health names what holds purge back; replicas keep their snapshots under a new writer |
//! | [`faults`] | SIGKILL of a zone, of the engine, of everything; a paused engine is fenced |
//! | [`failover`] | the choice of the next writer: tiers, switchover, promotion |
//! | [`backups`] | restoring to exact times, volume names across rewinds, backups under faults |
//! | [`timelines`], [`salvage`] | backups under wrong clocks and after a return to a snapshot; volumes without a read quorum |
//! | [`fire`] | half a minute of fault injection, followed by a correctness check |
//! | [`observing`], [`panels`] | metrics, dashboards, lists and logs of a healthy cluster |
//! | [`recovery`], [`prometheus`], [`browser`] | health, alerts, panels and the console during a series of failures |
//! | [`upgrading`] | `sextant finish-upgrade` and the migration of the catalog |
//! | [`verify`] | `sextant verify` on a healthy cluster and on one that lost a zone |
//! | [`replacing`] | replacing a permanently lost storage node under load |
//! | [`operating`] | checking, draining and removing storage nodes; showing the settings of processes |
//! | [`members`] | replacing a metadata member; maintenance, zones, placement and settings of a running cluster |
//! | [`replicas`] | read replicas follow the writer, and one takes over |
//! | [`pushdown`] | storage nodes filter the rows of a table that is too large for the cache |
//! | [`server_settings`] | ALTER SYSTEM on replicas and after a failover; the server log and pgBadger |
//! | [`audit`] | audit records of changes and failed logins survive the engine |
//! | [`regions`] | cross-region replication, switchover and promotion |
//! | [`auto_pause`] | idle engines pause, and resume for the next client |
//! | [`routing`] | the router's sessions survive a switchover and a killed writer |
//! | [`scaling`] | replicas are autoscaled without disturbing clients |
//! | [`healing`] | storage nodes repair missing or damaged data from their peers, without an engine |
//! | [`kept_aging`] | the data folder of format 25 opens intact, and its garbage is purged |
//! | [`kept_partitions`] | the data folder of format 26 keeps its hash routing and its pending detach |
//! | [`kept_search`] | the data folder of format 27 finds prefixes through its index |
//! | [`kept_registries`] | the data folder of format 29 misses its replica, and has a finished copy |
//! | [`kept_data`] | data folders of earlier formats open intact |
//! | [`kept_encodings`] | messages and archive objects keep their encodings |
//! | [`checking`] | a broken definition affects no others, and `sextant check` shows how to repair it |
//! | [`tails`] | a volume of three full segments and three tails gives the same guarantees |
//! | [`encrypted`] | storage nodes leave no plaintext on disk and require their key |
//! | [`branching`] | clones, a rewind and its undo, and a restore after the cluster is gone |
//! | [`branches`] | branches and their endpoints, through the commands, the HTTP API and the console |
//! | [`identity_providers`], [`web`] | logins with tokens; SQL over HTTP and WebSocket |
//! | [`read_routing`] | reads on replicas through the writer's port; LISTEN on a replica |
//! | [`pooling`] | clients of a pool keep their own state, and see nothing of each other |
//! | [`many_groups`] | a volume of hundreds of protection groups grows, reopens and is cloned in batches |
//! | [`borders`] | page numbers, transaction IDs and LSNs pass 2^31, 2^32 and the end of 128 TiB |
//! | [`many_processors`] | the threads, files and idle memory of a cluster on 32 and 96 processors |
//! | [`every_second`] | time-travel queries for every second of a recorded workload |
//! | [`configuration`] | exit code 2 for invalid configuration; host names as addresses |
//! | [`copied_folders`] | starting a process on a copy of a live process's data folder |
//! | [`bad_input`] | garbage on ports, unknown keys, other processes' folders, ports in use |
//! | [`tenants`], [`large_calls`] | privileges in the past, memory limits, and the cancellation of every function |
//! | [`routes`] | the credentials that each HTTP route of each process needs |
//! | [`cluster_tls`] | TLS within the cluster: untrusted peers, half-open connections, certificate rotation |
//! | [`bench`] | every cluster benchmark runs to completion |
//! | [`logical`] | logical replication with PostgreSQL, change data capture and `sextant migrate` |
//! | [`foreign`] | `postgres_fdw`, extensions that are written in SQL, and the data folders of formats 28 and 30 |
//! | [`prewarm`] | cache prewarming after an engine crash or a change of writer |
//! | [`clients`] | unmodified psql and pgbench, where installed |
//! | [`manual`], [`tutorial`] | the links and released addresses of the manual; the commands of its tutorial |

mod architecture;
mod archive_references;
mod audit;
mod auto_pause;
mod backups;
mod bad_input;
mod bench;
mod borders;
mod branches;
mod branching;
mod browser;
mod cache_misses;
mod checking;
mod clients;
mod cluster;
mod cluster_tls;
mod configuration;
mod configuration_page;
mod copied_folders;
mod dashboards;
mod deploying;
mod dev;
mod disasters;
mod disk_faults;
mod dropping;
mod encrypted;
mod every_second;
mod exported_ids;
mod failover;
mod faults;
mod fire;
mod foreign;
mod healing;
mod health;
mod identity_providers;
mod kept_aging;
mod kept_data;
mod kept_encodings;
mod kept_partitions;
mod kept_registries;
mod kept_search;
mod kubernetes_runner;
mod large_calls;
mod large_transactions;
mod logical;
mod long_histories;
mod lost_copies;
mod lost_metadata;
mod manual;
mod many_groups;
mod many_processors;
mod masking;
mod members;
mod moving_copies;
mod observing;
mod old_definitions;
mod operating;
mod panels;
mod pooling;
mod postgres_versions;
mod prewarm;
mod processes;
mod prometheus;
mod purge_holders;
mod pushdown;
mod read_routing;
mod recovery;
mod regions;
mod replacing;
mod replicas;
mod rolling_upgrade;
mod router_tls;
mod routes;
mod routing;
mod salvage;
mod scaling;
mod scheduled_jobs;
mod schema_diff;
mod server_settings;
mod serving;
mod status;
mod stuck_writes;
mod tails;
mod tenants;
mod timelines;
mod tutorial;
mod two_phase;
mod upgrading;
mod values_layers;
mod verify;
mod volume_limits;
mod web;
mod writer_changes;

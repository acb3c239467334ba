//! The roles with which managed services run their servers. They move without attributes, passwords or settings, and
//! only because they own objects and pass privileges on to their members.

const RDS_AND_AURORA: &[&str] = &[
    "rds_ad",
    "rds_extension",
    "rds_iam",
    "rds_password",
    "rds_replication",
    "rds_reserved",
    "rds_superuser",
    "rdsadmin",
    "rdsproxyadmin",
    "rdsrepladmin",
    "rdstopmgr",
    "rdswriteforwarduser",
];

const CLOUD_SQL: &[&str] = &[
    "cloudsqladmin",
    "cloudsqlagent",
    "cloudsqlconnpooladmin",
    "cloudsqliamgroup",
    "cloudsqliamgroupserviceaccount",
    "cloudsqliamgroupuser",
    "cloudsqliamserviceaccount",
    "cloudsqliamuser",
    "cloudsqlimportexport",
    "cloudsqlinactiveuser",
    "cloudsqllogical",
    "cloudsqlobservability",
    "cloudsqlreplica",
    "cloudsqlsuperuser",
];

/// Returns whether a provider creates this role. A prefix would not tell, because customers choose names like `rds_app`.
pub(super) fn is_providers(role: &str) -> bool {
    RDS_AND_AURORA.contains(&role) || CLOUD_SQL.contains(&role)
}

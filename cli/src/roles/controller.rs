//! `sextant controller`: runs the engines of endpoints, deletes expired branches, and serves the HTTP API.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::Deserialize;
use sextant_control::archive_key::ArchiveKeys;
use sextant_control::branch::ArchiveLocation;
use sextant_control::controller::{self, Controller, Engines, Host, Kubernetes, Processes};
use sextant_control::kubernetes_api::SERVICE_ACCOUNT_DIR;
use sextant_control::managed::{Manager, check_router_url};
use sextant_meta::MetaClient;
use sextant_meta::managed::ControllerInfo;
use sextant_node::shutdown;

use super::config_file::from_file;
use super::shared_flags::{ConfigFile, MetaAddresses};
use super::tls::Tls;
use super::{RoleError, address, required, settings, token};
use crate::address::Address;
use crate::archive_key_flags::ArchiveKeyFlags;
use crate::progress::notices;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
enum RunnerKind {
    Processes,
    Systemd,
    Kubernetes,
}

/// Run a stateless controller, which starts and stops the engines of branches, deletes expired branches, and serves the HTTP API
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    #[command(flatten)]
    #[serde(skip)]
    pub(crate) config: ConfigFile,
    /// Address of the API, the console, /metrics and /health. Required
    #[arg(long, value_name = "HOST:PORT")]
    http: Option<Address>,
    /// Token that every client of the API must present. The controller also presents it to engines. Default: none, so only local
    /// clients and those with a cluster certificate are admitted
    #[arg(long, value_name = "TOKEN")]
    http_token: Option<String>,
    #[command(flatten)]
    meta: MetaAddresses,
    /// URL of the routers, which need all_volumes, such as postgresql://postgres@db.example.com:6432/postgres. The URL of a branch
    /// has its name in place of {volume}, or else in an added option. Required
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// The storage nodes' archive: a folder, or an s3://, gs:// or az:// URL with bucket and path; credentials come from the
    /// environment. Default: none, so branches can only be empty or have a schema
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// What runs the engines: "processes" (children of the controller), "systemd" (units of sextant-endpoint@.service) or
    /// "kubernetes" (pods). Required
    #[arg(long, value_name = "KIND", hide_possible_values = true)]
    runner: Option<RunnerKind>,
    /// For processes and systemd: this host's number and the number of hosts with a controller, such as 2/3. Each engine belongs to
    /// one host. Default 1/1
    #[arg(long, value_name = "NUMBER/COUNT")]
    host: Option<Host>,
    /// For processes: the engines' configuration file, in which listen and http have the port 0. Required for that runner
    #[arg(long, value_name = "FILE")]
    engine_config: Option<PathBuf>,
    /// For processes: the folder of the engines' logs. Default: none, so they go to the controller's log
    #[arg(long, value_name = "DIR")]
    log_dir: Option<PathBuf>,
    /// For kubernetes: a Pod in JSON, from which the engines' pods are made. Required for that runner
    #[arg(long, value_name = "FILE")]
    pod_template: Option<PathBuf>,
    /// For kubernetes: the folder with the service account's token, ca.crt and namespace. Default: the one that Kubernetes mounts
    #[arg(long, value_name = "DIR")]
    kubernetes_account_dir: Option<PathBuf>,
    #[command(flatten)]
    #[serde(skip)]
    tls: Tls,
    #[command(flatten)]
    #[serde(skip)]
    archive_keys: ArchiveKeyFlags,
}

impl Options {
    /// Makes the checks of a start that open no file and no archive.
    pub(super) fn check_values(self) -> Result<(), RoleError> {
        check_router_url(&required(self.url, "url")?).map_err(RoleError::Wrong)?;
        match required(self.runner, "runner")? {
            RunnerKind::Processes => required(self.engine_config, "engine_config").map(drop),
            RunnerKind::Systemd => Ok(()),
            RunnerKind::Kubernetes => required(self.pod_template, "pod_template").map(drop),
        }
    }

    pub(super) fn resolve(&self, file: &Options) -> Result<Controller, RoleError> {
        let url = required(self.url.clone().or(file.url.clone()), "url")?;
        check_router_url(&url).map_err(RoleError::Wrong)?;
        // Commands in other folders use this address, so a path is made absolute.
        let absolute = |given: &String| {
            ArchiveLocation::open(given, &notices()).map_or_else(|_| given.clone(), |place| place.address)
        };
        let archive = self.archive.as_ref().or(file.archive.as_ref()).map(absolute);
        let client = MetaClient::new(self.meta.resolve(&file.meta)?).with_operator("controller");
        Ok(Controller {
            http: address(self.http.clone(), file.http.clone(), "http")?,
            http_token: token(self.http_token.clone(), file.http_token.clone())?,
            manager: Manager {
                client,
                archive: archive.clone(),
                keys: ArchiveKeys::default(),
                notices: notices(),
            },
            info: ControllerInfo { url, archive },
        })
    }
}

/// Serves until SIGINT or SIGTERM.
pub(crate) async fn run(options: Options) -> Result<(), RoleError> {
    let file: Options = from_file(options.config.path())?;
    options.tls.start(options.config.path())?;
    options.archive_keys.to_keys().start(options.config.path()).await?;
    let controller = options.resolve(&file)?;
    settings::publish("controller", options.config.path(), [], controller.http_token.clone());
    let (host, stop) = (options.host.or(file.host).unwrap_or_default(), shutdown::wait_for_server_signal());
    let engines = match required(options.runner.or(file.runner), "runner")? {
        RunnerKind::Processes => {
            let config = required(options.engine_config.or(file.engine_config), "engine_config")?;
            super::present(&config, "engine_config")?;
            from_file::<super::engine::Options>(Some(&config))?;
            let arguments: Vec<OsString> = vec!["engine".into(), "--config".into(), config.into()];
            Engines::Processes(Processes::new(arguments, options.log_dir.or(file.log_dir)), host)
        }
        RunnerKind::Systemd => Engines::Systemd(host),
        RunnerKind::Kubernetes => {
            let template = required(options.pod_template.or(file.pod_template), "pod_template")?;
            super::present(&template, "pod_template")?;
            let account = options
                .kubernetes_account_dir
                .or(file.kubernetes_account_dir)
                .unwrap_or(SERVICE_ACCOUNT_DIR.into());
            let runner = Kubernetes::new(&template, account).map_err(RoleError::Wrong)?;
            Engines::Kubernetes(runner)
        }
    };
    Ok(controller::start(controller, engines, &|| (), Box::pin(stop)).await?)
}

//! `sextant upgrade`: restarts a cluster's processes one at a time, so that they run the build of this program.
//!
//! | module | purpose |
//! | --- | --- |
//! | here | waits until a step is safe, takes it, and checks its effect |
//! | [`inventory`] | lists the processes, and asks for their builds |
//! | [`release`] | lists and deletes the pods of the Helm chart |
//! | [`steps`] | chooses the next step (pure) |
//!
//! Invariants: a step begins only in a healthy cluster. The first failure ends the command. It never raises the feature level, so
//! the old build can still be installed again.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use serde_json::json;
use sextant_control::autoscale::Command;
use sextant_control::health::Inspector;
use sextant_health::{Kind, Limits};
use sextant_meta::{ClusterView, MetaClient, MetaError};
use sextant_node::build_info;
use sextant_node::cluster_transport::{self, Mode};
use sextant_redo::{FeatureLevel, NodeId};
use tokio::time::sleep;

use self::inventory::Listed;
use self::release::Release;
use self::steps::{Build, Duty, Process, Step};
use crate::cluster_file::ClusterFile;
use crate::deploy::render::PEERS_FILE;
use crate::roles::Role;
use crate::table::printable;
use crate::target::{Change, Output, operator, parse_seconds};

mod inventory;
mod release;
mod steps;

/// Restarts a unit of a planned host.
const SSH_COMMAND: &str = r#"sh -c 'exec ssh -o BatchMode=yes "$SEXTANT_ADDRESS" sudo -n systemctl restart "sextant-$SEXTANT_ROLE"'"#;
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long the former process may still answer after the restart command has returned.
const OLD_BUILD_GRACE: Duration = Duration::from_secs(20);

/// Restart a cluster's processes one at a time, so that they run the version of this program. Install it on all hosts first. Run
/// the command again to resume
#[derive(Debug, Args)]
pub(crate) struct Upgrade {
    /// Folder of `sextant deploy plan`, which gives the processes, the certificate and the restart command
    #[arg(long, value_name = "DIR", conflicts_with_all = ["peers", "data"])]
    plan: Option<PathBuf>,
    /// File that lists the processes, in the format of a planned host's /etc/sextant/peers.toml
    #[arg(long, value_name = "FILE", conflicts_with = "data")]
    peers: Option<PathBuf>,
    /// Name of a release of the Helm chart, whose pods are deleted one at a time. Run the command in its controller's pod, after `helm
    /// upgrade`
    #[arg(long, value_name = "NAME", conflicts_with_all = ["plan", "peers", "data", "restart_command"])]
    release: Option<String>,
    /// Program and arguments that restart a process, without a shell. It gets SEXTANT_ROLE, SEXTANT_HOST (the name) and
    /// SEXTANT_ADDRESS (the IP address). Default for planned hosts: `sudo systemctl restart` over ssh
    #[arg(long, value_name = "COMMAND", required_unless_present_any = ["plan", "peers", "release", "dry_run"])]
    restart_command: Option<Command>,
    /// How long each step may wait for the cluster and for its process: 90s, 30m or 2h
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = |text: &str| parse_seconds(text).map(|seconds| Duration::from_secs(seconds.into())))]
    timeout: Duration,
    /// Kind of a problem of `sextant health` that does not stop the upgrade, such as disk_low; repeat for each
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = kind)]
    ignore: Vec<Kind>,
    #[command(flatten)]
    change: Change,
}

fn kind(name: &str) -> Result<Kind, String> {
    let known = Kind::ALL.iter().find(|kind| kind.name == name);
    known.copied().ok_or_else(|| "`sextant health --output json` shows the kinds of its problems".to_owned())
}

/// Why the upgrade has stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UpgradeError {
    #[error("{0}. Nothing was changed")]
    Refused(String),
    #[error(
        "{0}.\nThe upgrade has stopped. Old and new processes work together, and no commit is lost. Correct the cause, and run the command again"
    )]
    Stopped(String),
}

impl From<MetaError> for UpgradeError {
    fn from(error: MetaError) -> UpgradeError {
        UpgradeError::Stopped(error.to_string())
    }
}

/// What lists the processes.
enum Source {
    Fixed(Vec<Listed>),
    /// A pod's address changes with each restart.
    Release(Release),
}

impl Source {
    async fn list(&self) -> Result<Vec<Listed>, String> {
        match self {
            Source::Fixed(listed) => Ok(listed.clone()),
            Source::Release(release) => release.list().await,
        }
    }
}

/// The cluster at one moment. Both lists have the same order.
struct Survey {
    view: ClusterView,
    listed: Vec<Listed>,
    processes: Vec<Process>,
}

struct Rollout {
    options: Upgrade,
    source: Source,
    members: Vec<SocketAddr>,
    client: MetaClient,
    target: Build,
}

/// Runs `sextant upgrade`.
pub(crate) async fn run(options: Upgrade) -> Result<(), UpgradeError> {
    let source = open_source(&options).map_err(UpgradeError::Refused)?;
    let listed = source.list().await.map_err(UpgradeError::Refused)?;
    let members = listed
        .iter()
        .filter(|one| one.role == Role::Meta)
        .flat_map(|one| one.ports.clone())
        .collect::<Vec<_>>();
    let target = Build::parse(build_info::VERSION, &FeatureLevel::CURRENT.to_string());
    let target =
        target.ok_or_else(|| UpgradeError::Refused("this program has no valid version".to_owned()))?;
    let client = MetaClient::new(members.clone()).with_operator(&operator());
    let rollout = Rollout { options, source, members, client, target };
    let Survey { view, processes, .. } = rollout.survey().await.map_err(UpgradeError::Refused)?;
    // A storage node whose pod is being replaced is still registered with its former address.
    if let (Source::Fixed(_), Some(address)) = (&rollout.source, inventory::find_unlisted(&listed, &view)) {
        return Err(UpgradeError::Refused(format!(
            "the cluster has a process at {address} that is not listed. Use the newest plan"
        )));
    }
    // After `helm rollback`, the outdated pods are the newer ones.
    if let Some(newer) =
        processes.iter().find(|process| process.build > Some(target) && !process.has_old_template)
    {
        return Err(UpgradeError::Refused(format!(
            "{newer} is newer than this program, {target}. Run the command with the newest version"
        )));
    }
    match rollout.options.change.dry_run {
        true => rollout.preview(&processes).await,
        false => rollout.roll().await?,
    }
    Ok(())
}

/// Finds what lists the processes, and enables TLS if they use it.
fn open_source(options: &Upgrade) -> Result<Source, String> {
    let target = &options.change.ask.target;
    target.certificate().map_err(|error| error.to_string())?;
    if let Some(name) = &options.release {
        return Release::open(name).map(Source::Release);
    }
    let peers = match (&options.plan, &options.peers) {
        (Some(plan), _) => {
            let hosts = plan.join("hosts").read_dir().into_iter().flatten().flatten();
            let etc = hosts.map(|host| host.path().join("etc")).min();
            etc.ok_or(format!("{} is not the folder of a plan", plan.display()))?.join(PEERS_FILE)
        }
        (None, Some(peers)) => peers.clone(),
        (None, None) => {
            let file = target.folder().and_then(|dir| ClusterFile::read(dir).ok()?);
            return match file.ok_or("give the cluster's processes with --plan, --peers or --release")? {
                file if file.is_server => {
                    Err("`sextant serve` is upgraded by starting it with the new program".to_owned())
                }
                file => target
                    .addresses()
                    .map(|_| Source::Fixed(inventory::of_folder(file)))
                    .map_err(|error| error.to_string()),
            };
        }
    };
    let tls_dir = peers.parent().unwrap_or(Path::new(".")).join("tls");
    if tls_dir.is_dir() {
        cluster_transport::enable_tls(&tls_dir, Mode::Require).map_err(|error| error.to_string())?;
    }
    inventory::of_peers(&peers).map(Source::Fixed)
}

impl Rollout {
    async fn survey(&self) -> Result<Survey, String> {
        let listed = self.source.list().await?;
        let view = self.client.cluster().await.map_err(|error| error.to_string())?;
        let processes = inventory::survey(&listed, &view).await;
        Ok(Survey { view, listed, processes })
    }

    /// Prints one line of the output. In JSON, each is an object.
    fn report(&self, event: &str, text: &str) {
        sextant_node::logging::print_line(&match self.options.change.ask.output {
            Output::Text => printable(text),
            Output::Json => json!({ "event": event, "text": text }).to_string(),
        });
    }

    async fn preview(&self, processes: &[Process]) {
        let all = steps::all(processes, self.target);
        for (number, step) in (1..).zip(&all) {
            self.report("planned", &format!("{number}. {}", describe(step, processes)));
        }
        if let Some(obstacle) = self.obstacle(processes).await {
            self.report("obstacle", &format!("the upgrade would wait, because {obstacle}"));
        }
        self.report(
            "done",
            &format!("{} steps lead to {}; nothing was changed: --dry-run", all.len(), self.target),
        );
    }

    async fn roll(&self) -> Result<(), UpgradeError> {
        while let Some((step, Survey { listed, processes, .. })) = self.wait_for_safe_step().await? {
            self.report("step", &describe(&step, &processes));
            match step {
                Step::Restart(index) => self.restart(&listed[index], &processes[index]).await?,
                Step::SwitchOver { volume, to } => crate::instance::switch_over(&self.client, &volume, &to)
                    .await
                    .map_err(|error| UpgradeError::Stopped(error.to_string()))?,
            }
        }
        let Survey { view, processes, .. } = self.survey().await.map_err(UpgradeError::Stopped)?;
        for process in processes.iter().filter(|process| process.build.is_none()) {
            self.report(
                "skipped",
                &format!("{process} does not run; it gets the installed version when it starts"),
            );
        }
        // A controller has started these, and a caretaker has no port.
        for (volume, writer) in
            view.volumes.iter().filter_map(|volume| Some((volume, volume.writer.as_ref()?)))
        {
            if inventory::build_at(vec![writer.http.clone()]).await.is_some_and(|build| build < self.target) {
                let name = &volume.name;
                self.report("skipped", &format!("the engine of \"{name}\" is old until it is idle, or until `sextant endpoint stop {name}`"));
            }
        }
        let text = format!(
            "all listed processes run {}. Run `sextant finish-upgrade` once you need no way back",
            self.target
        );
        self.report("done", &text);
        Ok(())
    }

    /// Waits until the cluster is healthy and can spare what the next step stops. Returns `None` if no step is left.
    async fn wait_for_safe_step(&self) -> Result<Option<(Step, Survey)>, UpgradeError> {
        let (began, mut said) = (Instant::now(), String::new());
        loop {
            self.replace_stuck_pods().await?;
            let obstacle = match self.survey().await {
                Err(why) => why,
                Ok(survey) => match self.obstacle(&survey.processes).await {
                    Some(obstacle) => obstacle,
                    None => return Ok(steps::next(&survey.processes, self.target).map(|step| (step, survey))),
                },
            };
            if began.elapsed() >= self.options.timeout {
                return Err(UpgradeError::Stopped(format!(
                    "no step is safe, because {}",
                    printable(&obstacle)
                )));
            }
            if obstacle != said {
                self.report("waiting", &format!("waiting, because {obstacle}"));
                said = obstacle;
            }
            sleep(4 * POLL_INTERVAL).await;
        }
    }

    /// Deletes the outdated pods that do not run, as after a wrong image. They serve nothing, and Kubernetes would keep them.
    async fn replace_stuck_pods(&self) -> Result<(), UpgradeError> {
        // The survey reports a failure to list them.
        for pod in self
            .source
            .list()
            .await
            .iter()
            .flatten()
            .filter(|one| one.has_old_template && one.http.is_empty())
        {
            self.report("step", &format!("replace the pod {}, which does not run", pod.host));
            self.request_restart(pod).await.map_err(UpgradeError::Stopped)?;
        }
        Ok(())
    }

    /// Says why the next step must wait.
    async fn obstacle(&self, processes: &[Process]) -> Option<String> {
        // An autoscaled replica may be stopped on purpose.
        let is_release = matches!(self.source, Source::Release(_));
        let must_run =
            |process: &&Process| is_release || process.role != Role::Engine || process.duty != Duty::None;
        if let Some(silent) = processes.iter().filter(must_run).find(|process| process.build.is_none()) {
            return Some(format!("{silent} does not answer at its HTTP port"));
        }
        // An engine that has just started must be a standby before the writer's turn comes.
        let is_starting = |process: &&Process| process.role == Role::Engine && process.duty == Duty::None;
        if let Some(starting) = processes.iter().filter(is_starting).find(|process| process.build.is_some()) {
            return Some(format!("{starting} is neither the writer nor a standby"));
        }
        let problems = Inspector::new(self.members.clone(), Limits::default()).check().await.problems;
        let matters = |kind: Kind| kind != Kind::UPGRADE_UNFINISHED && !self.options.ignore.contains(&kind);
        if let Some(problem) = problems.iter().find(|problem| matters(problem.kind)) {
            return Some(format!(
                "`sextant health` reports {} for {}: {}",
                problem.kind.name, problem.who, problem.what
            ));
        }
        let Some(Step::Restart(index)) = steps::next(processes, self.target) else { return None };
        let nodes = nodes_of(&processes[index]);
        if nodes.is_empty() {
            return None;
        }
        match crate::node::can_stop_nodes(self.members.clone(), nodes).await {
            Ok(true) => None,
            Ok(false) => {
                Some(format!("commits would wait without {}; see `sextant node can-stop`", processes[index]))
            }
            Err(error) => Some(error.to_string()),
        }
    }

    async fn restart(&self, listed: &Listed, process: &Process) -> Result<(), UpgradeError> {
        let stopped = |why: String| UpgradeError::Stopped(format!("{process} {why}"));
        let (timeout, nodes) = (self.options.timeout, nodes_of(process));
        // The window ends by itself if this command is interrupted.
        for node in nodes {
            self.client
                .set_maintenance_window(*node, Some(2 * timeout.as_secs().clamp(1, 12 * 3600)))
                .await?;
        }
        let restarted = async {
            self.request_restart(listed).await.map_err(|why| format!("was not restarted: {why}"))?;
            self.wait_for_target(listed).await
        };
        let restarted = restarted.await.map_err(stopped);
        for node in nodes {
            self.client.set_maintenance_window(*node, None).await?;
        }
        restarted
    }

    async fn request_restart(&self, listed: &Listed) -> Result<(), String> {
        if let Source::Release(release) = &self.source {
            return release.restart(listed).await;
        }
        let command = self.options.restart_command.clone().map_or_else(|| SSH_COMMAND.parse(), Ok)?;
        let address = listed.http.first().map(|http| http.ip().to_string()).unwrap_or_default();
        let variables = [
            ("SEXTANT_ROLE", listed.role.to_string()),
            ("SEXTANT_HOST", listed.host.clone()),
            ("SEXTANT_ADDRESS", address),
        ];
        command.run_with(&variables, self.options.timeout).await
    }

    /// Returns the build that a process runs now, at whatever address.
    async fn build_of(&self, before: &Listed) -> Option<Build> {
        let listed = self.source.list().await.ok()?;
        listed.iter().find(|one| (one.role, &one.host) == (before.role, &before.host))?.build().await
    }

    async fn wait_for_target(&self, listed: &Listed) -> Result<(), String> {
        let began = Instant::now();
        loop {
            match self.build_of(listed).await {
                Some(build) if build >= self.target => return Ok(()),
                Some(build) if began.elapsed() >= OLD_BUILD_GRACE.min(self.options.timeout) => {
                    return Err(format!(
                        "still runs {build} after its restart. Install {} there",
                        self.target
                    ));
                }
                None if began.elapsed() >= self.options.timeout => {
                    return Err("does not answer after its restart. See its log".to_owned());
                }
                _ => sleep(POLL_INTERVAL).await,
            }
        }
    }
}

fn nodes_of(process: &Process) -> &[NodeId] {
    match &process.duty {
        Duty::Storage { nodes, .. } => nodes,
        _ => &[],
    }
}

fn describe(step: &Step, processes: &[Process]) -> String {
    match step {
        Step::Restart(index) => {
            let process = &processes[*index];
            format!(
                "restart {process}, which runs {}",
                process.build.map(|build| build.to_string()).unwrap_or_default()
            )
        }
        Step::SwitchOver { volume, to } => format!("make {to} the writer of volume \"{volume}\""),
    }
}

//! Boots the cluster of a scenario once, and collects what may have kept it from starting.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;

use serde_json::{Value, json};
use shaketable_guest::{Error, FailedCall, FailureCause, Observe};
use shaketable_sim::base::id::NodeId;
use shaketable_sim::base::time::Span;
use shaketable_sim::protocol::Setting;

use super::Startup;
use crate::machine::config::Config;
use crate::machine::io::Action;
use crate::machine::{observer, refusals};
use crate::spec::program::{Program, READY};
use crate::spec::text::{printable, without_digits};

/// The number of missing paths that are shown for each process: of the kernel's, and of others.
const SHOWN_KERNEL_PATHS: usize = 12;
const SHOWN_OTHER_PATHS: usize = 4;

/// How long a ready cluster continues, to show whether a service was still starting.
const AFTER_READY: Span = Span::secs(3);

/// The result of a start-up.
pub(crate) struct Booted {
    pub(crate) ending: Ending,
    pub(crate) failures: Failures,
    pub(crate) warnings: Vec<String>,
}

/// How a start-up has ended.
pub(crate) enum Ending {
    Ready(Span),
    /// The programs have run for this long, but the scenario does not define readiness.
    Running(Span),
    /// A program has exited or violated a property, as the text describes.
    Exited(String),
    Inconclusive(String),
}

/// The subjects of the failed calls, each with the number of its last failure.
type Subjects = BTreeMap<String, u64>;

/// The failed calls of a start-up, by process name and cause.
#[derive(Default)]
pub(crate) struct Failures {
    processes: BTreeMap<String, BTreeMap<FailureCause, Subjects>>,
    count: u64,
}

impl Failures {
    fn add(&mut self, FailedCall { process, cause, subject }: FailedCall) {
        self.count += 1;
        self.processes.entry(process).or_default().entry(cause).or_default().insert(subject, self.count);
    }

    /// Returns all subjects, by process and cause.
    pub(crate) fn json(&self) -> Value {
        let mut json = json!({});
        for (process, causes) in &self.processes {
            for (&cause, subjects) in causes {
                json[process][label(cause).replace(' ', "-")] = subjects.keys().cloned().collect();
            }
        }
        json
    }
}

fn label(cause: FailureCause) -> &'static str {
    match cause {
        FailureCause::Refused => "refused calls",
        FailureCause::Denied => "denied paths",
        FailureCause::Missing => "missing paths",
    }
}

/// Selects what to show. Search paths cause most failures, and the last ones most likely matter.
fn select(cause: FailureCause, subjects: &Subjects) -> Vec<&String> {
    let by_time: BTreeMap<u64, &String> = subjects.iter().map(|(subject, &last)| (last, subject)).collect();
    let is_notable = |subject: &&String| match cause {
        FailureCause::Missing => ["/proc/", "/sys/", "/dev/"].iter().any(|top| subject.starts_with(top)),
        FailureCause::Refused | FailureCause::Denied => true,
    };
    let (mut notable, others): (Vec<_>, Vec<_>) = by_time.into_values().rev().partition(is_notable);
    if cause != FailureCause::Refused {
        notable.truncate(SHOWN_KERNEL_PATHS);
    }
    notable.extend(others.into_iter().take(SHOWN_OTHER_PATHS));
    notable
}

/// Returns whether nearly every process has this failure, and tolerates it.
fn is_routine(path: &str) -> bool {
    [
        "rseq ",
        "epoll_ctl (EPERM)",
        "/etc/ld.so.preload",
        "/nscd/",
        "/locale",
        "/glibc-hwcaps/",
        "selinux",
        "__pycache__",
    ]
    .iter()
    .any(|part| path.contains(part))
}

impl fmt::Display for Failures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (process, causes) in &self.processes {
            writeln!(f, "{}", printable(process))?;
            for (&cause, subjects) in causes {
                let mut label = label(cause);
                let shown = select(cause, subjects);
                let more =
                    (subjects.len() > shown.len()).then(|| format!("and {} earlier", subjects.len() - shown.len()));
                for line in shown.into_iter().chain(&more) {
                    writeln!(f, "  {:15}{}", std::mem::take(&mut label), printable(line))?;
                }
            }
        }
        Ok(())
    }
}

/// Runs the start-up, and passes each log line to `log`. Then copies the data directories into
/// `export`.
///
/// # Errors
/// If the scenario has no start-up, or a machine cannot be created or exported.
pub(crate) fn boot(
    program: &Arc<Program>,
    setting: &Setting<'_>,
    export: Option<&Path>,
    log: &mut dyn FnMut(Span, &str, &str),
) -> Result<Booted, Box<dyn std::error::Error>> {
    if program.maelstrom.is_some() {
        return Err("Maelstrom nodes have no start-up phase; use `trace` to see their logs".into());
    }
    let (config, cluster) = (Config::new(program, setting.args, setting.plan), Rc::default());
    refusals::reset();
    let wanted = Observe { failures: true, ..Observe::default() };
    let mut startup = observer::with_outputs(wanted, || Startup::new(&config, &cluster, setting.seed))?;
    let (mut failures, mut ending, mut seen) = (Failures::default(), None, BTreeSet::new());
    let time = startup.run(&mut |time, node, action| match action {
        Action::Log(line) => {
            seen.insert((node, without_digits(&line)));
            shaketable_guest::unrestricted(&mut || log(time, &config.name(node), &line));
        }
        Action::Failed(call) if !is_routine(&call.subject) => failures.add(call),
        Action::Exited(story) => ending = Some(Ending::Exited(story.unwrap_or_default())),
        Action::Abort(why) => ending = Some(Ending::Inconclusive(format!("{}: {why}", config.name(node)))),
        other => {
            ending = ending.take().or_else(|| config.violation(&other).map(|story| Ending::Exited(story.to_owned())))
        }
    })?;
    let ending = ending.map(|failure| refusals::missing_feature().map_or(failure, Ending::Inconclusive));
    let otherwise = if startup.can_tell_readiness() { Ending::Ready(time) } else { Ending::Running(time) };
    for (node, member) in NodeId::all(config.nodes).zip(&startup.members) {
        if let Some(to) = export.map(|directory| directory.join(config.name(node))) {
            std::fs::create_dir_all(&to).map_err(|error| format!("cannot write {}: {error}", to.display()))?;
            member.guest.host.machine.borrow().export(&to)?;
        }
    }
    let ending = ending.unwrap_or(otherwise);
    let warnings = if matches!(ending, Ending::Ready(_)) { late_starters(&mut startup, seen)? } else { Vec::new() };
    Ok(Booted { ending, failures, warnings })
}

/// Continues a ready cluster, and describes the services whose readiness nothing checks and that
/// write a new kind of log line. `seen` has the kinds so far.
fn late_starters(startup: &mut Startup<'_>, mut seen: BTreeSet<(NodeId, String)>) -> Result<Vec<String>, Error> {
    let (config, ready_at) = (startup.config, startup.now);
    let is_unchecked = |node: NodeId| {
        let (software, discovery) = (config.software(node), &config.program.discovery);
        let has_check = software.service.health_check.is_some() || software.has_pattern(READY.name);
        software.service.is_container && !has_check && !discovery.jobs.contains(&node)
    };
    let unchecked: Vec<NodeId> = NodeId::all(config.nodes).filter(|node| is_unchecked(*node)).collect();
    let mut latest = BTreeMap::new();
    let mut note = |time: Span, node: NodeId, action: Action| {
        if let Action::Log(line) = action
            && unchecked.contains(&node)
            && seen.insert((node, without_digits(&line)))
        {
            latest.insert(node, (time, line));
        }
    };
    while !unchecked.is_empty() && startup.step(ready_at + AFTER_READY, &mut note)? {}
    let describe = |(node, (time, line)): (NodeId, (Span, String))| {
        printable(&format!(
            "{} has no health check, and may still be starting: after the cluster counted as ready, it wrote \
             `{line}` at {time}; add a health check, or faults will hit its start-up",
            config.name(node)
        ))
    };
    Ok(latest.into_iter().map(describe).collect())
}

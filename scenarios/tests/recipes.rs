//! Tests that the recipes for batch systems follow the contract of shards, and that their commands
//! are valid. `make scale-test` runs those that work on a single machine.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // It runs the program and reads the recipes.

use std::path::Path;

use serde_json::{Value as Json, json};
use shaketable_text::Exit;

use crate::common::{self, ROOT, command, folder};

fn recipe(name: &str) -> String {
    std::fs::read_to_string(Path::new(ROOT).join("docs/examples/recipes").join(name)).expect("a recipe")
}

fn yaml(name: &str) -> Json {
    serde_saphyr::from_str(&recipe(name)).expect("YAML")
}

fn words(value: &Json) -> Vec<String> {
    let words = value.as_array().expect("a list").iter();
    words.map(|word| word.as_str().expect("text: a number must stand in quotes").to_owned()).collect()
}

/// Returns the value of an option such as `--shard-count=16`.
fn option<'a>(words: &'a [String], name: &str) -> &'a str {
    let prefix = format!("--{name}=");
    let found: Vec<_> = words.iter().filter_map(|word| word.strip_prefix(&prefix)).collect();
    assert_eq!(found.len(), 1, "--{name} stands once in {words:?}");
    found[0]
}

/// Runs a command of a recipe with one short scenario instead of all, and with this folder instead
/// of its own. Returns the files that it writes.
fn run_step(words: &[String], folders: &str, variables: &[(&str, &str)], name: &str) -> Vec<String> {
    let folder = folder(name);
    let scenario = common::file(&folder, "calm.toml", "protocol = \"raft\"\nnodes = 3\nduration = \"3s\"\n");
    let out = folder.join("out");
    let here = |word: &String| match word.as_str() {
        "scenarios" => scenario.clone(),
        _ if word.starts_with("--seeds=") => "--seeds=0..40".to_owned(),
        _ => word.replace(folders, out.to_str().expect("text")),
    };
    let words: Vec<String> = words.iter().map(here).collect();
    let mut command =
        command(&words.iter().map(String::as_str).filter(|word| !word.starts_with("--progress")).collect::<Vec<_>>());
    let output = command.envs(variables.iter().copied()).output().expect("the program runs");
    assert_eq!(output.status.code(), Some(0), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
    let left = std::fs::read_dir(out).expect("a folder").map(|entry| entry.expect("an entry").file_name());
    left.map(|name| name.into_string().expect("text")).collect()
}

/// Returns the exit codes after which a retry gives the same result.
fn codes_not_to_retry() -> Json {
    json!(
        [Exit::Violation, Exit::Usage, Exit::Inconclusive, Exit::NothingTested, Exit::Nondeterministic, Exit::Internal]
            .map(Exit::code)
    )
}

#[test]
fn kubernetes_runs_each_index_once_and_tries_again_only_what_may_come_out_otherwise() {
    let job = yaml("kubernetes-shards.yaml");
    assert_eq!((&job["apiVersion"], &job["kind"]), (&json!("batch/v1"), &json!("Job")));
    let spec = &job["spec"];
    assert_eq!(spec["completionMode"], "Indexed");
    let pod = &spec["template"]["spec"];
    assert_eq!(pod["restartPolicy"], "Never", "a policy for failures demands it");
    let container = &pod["containers"][0];
    let args = words(&container["args"]);
    assert_eq!(option(&args, "shard-index"), "JOB_COMPLETION_INDEX");
    assert_eq!(option(&args, "shard-base"), "0");
    assert_eq!(json!(option(&args, "shard-count").parse::<u64>().expect("a number")), spec["completions"]);
    assert_eq!(container["resources"]["requests"]["cpu"], option(&args, "jobs"));
    assert!(spec["parallelism"].as_u64() <= spec["completions"].as_u64());

    assert!(
        spec["backoffLimitPerIndex"].as_u64() > Some(0),
        "a pod that dies is tried again, and takes no other with it"
    );
    assert!(spec.get("backoffLimit").is_none(), "the limit is each index's own");
    let rules = spec["podFailurePolicy"]["rules"].as_array().expect("rules");
    assert_eq!(rules.len(), 2);
    assert_eq!(rules[0], json!({ "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget" }] }));
    let codes = json!({ "containerName": container["name"], "operator": "In", "values": codes_not_to_retry() });
    assert_eq!(rules[1], json!({ "action": "FailIndex", "onExitCodes": codes }));

    let left = run_step(&args, "/sweep/shards", &[("JOB_COMPLETION_INDEX", "15")], "kubernetes");
    assert!(left.len() == 1 && left[0].ends_with("-0016-of-0016.ndjson"), "{left:?}");
}

#[test]
fn kubernetes_merges_what_its_shards_have_left() {
    let (shards, merge) = (yaml("kubernetes-shards.yaml"), yaml("kubernetes-merge.yaml"));
    assert_eq!(merge["spec"]["backoffLimit"], 0, "a merge would say the same again");
    let (shards, merge) = (&shards["spec"]["template"]["spec"], &merge["spec"]["template"]["spec"]);
    assert_eq!(merge["restartPolicy"], "Never");
    assert_eq!(shards["volumes"], merge["volumes"]);
    let (shards, merge) = (&shards["containers"][0], &merge["containers"][0]);
    assert_eq!((&shards["image"], &shards["volumeMounts"]), (&merge["image"], &merge["volumeMounts"]));
    let args = words(&merge["args"]);
    assert_eq!(args[..2], ["merge".to_owned(), option(&words(&shards["args"]), "out").to_owned()]);
}

#[test]
fn github_runs_every_shard_to_its_end_and_merges_them_whatever_became_of_them() {
    let flow = yaml("github.yml");
    let (shard, merge) = (&flow["jobs"]["shard"], &flow["jobs"]["merge"]);
    assert_eq!(shard["strategy"]["fail-fast"], false);
    let numbers = shard["strategy"]["matrix"]["shard"].as_array().expect("a list");
    let count = numbers.len();
    assert_eq!(numbers, &(1..=count).map(|number| json!(number)).collect::<Vec<_>>());
    let run = |job: &Json, word: &str| {
        let steps = job["steps"].as_array().expect("steps").iter().filter_map(|step| step["run"].as_str());
        let found: Vec<_> =
            steps.filter_map(|step| step.strip_prefix("chmod +x shaketable && ./shaketable ")).collect();
        assert!(found.len() == 1 && found[0].starts_with(word), "{found:?}");
        found[0].to_owned()
    };
    let line = run(shard, "run");
    assert!(
        line.contains(&format!("--shard ${{{{ matrix.shard }}}}/{count} ")),
        "{line} must have all of {count} shards"
    );
    assert_eq!(flow["env"]["SEEDS"], "${{ github.run_number }}0000..${{ github.run_number }}1000");
    assert!(line.contains("--seeds \"$SEEDS\""), "all shards must have the same seeds: {line}");

    assert_eq!((&shard["needs"], &merge["needs"]), (&json!("build"), &json!("shard")), "all have one executable");
    assert_eq!(merge["if"], "${{ !cancelled() }}", "it names the shards that are missing");
    let uses = |job: &Json, action: &str| {
        let steps = job["steps"].as_array().expect("steps").clone();
        let found = steps.into_iter().rfind(|step| step["uses"].as_str().is_some_and(|uses| uses.starts_with(action)));
        found.expect("a step")
    };
    let (up, down) = (uses(shard, "actions/upload-artifact@"), uses(merge, "actions/download-artifact@"));
    assert_eq!(up["if"], "${{ !cancelled() }}", "the merge needs the file of a failing shard");
    let (up, down) = (&up["with"], &down["with"]);
    assert_eq!((&up["name"], &up["if-no-files-found"]), (&json!("shard-${{ matrix.shard }}"), &json!("error")));
    assert_eq!((&down["pattern"], &down["path"]), (&json!("shard-*"), &json!("shards")));
    assert!(line.ends_with(&format!("--out {}", up["path"].as_str().expect("text"))), "{line}");
    assert!(run(merge, "merge").starts_with("merge shards "));

    let line = line.replace("${{ matrix.shard }}", &count.to_string()).replace(" --seeds \"$SEEDS\"", " --seeds=1..2");
    let words: Vec<_> = line.split(' ').map(str::to_owned).collect();
    let left = run_step(&words, "shards", &[], "github");
    assert!(left.len() == 1 && left[0].ends_with(&format!("-{count:04}-of-{count:04}.ndjson")), "{left:?}");
}

#[test]
fn an_array_of_slurm_has_as_many_tasks_as_the_command_has_shards() {
    let text = recipe("slurm.sh");
    let after = |name: &str| {
        let mut code = text.lines().filter(|line| line.starts_with("#SBATCH") || !line.starts_with('#'));
        let line = code.find(|line| line.contains(name)).expect("a line");
        let value = line.split(name).nth(1).expect("a value").trim_start_matches(['=', ' ']);
        value.split(' ').next().expect("a word").to_owned()
    };
    let count: u32 = after("--shard-count").parse().expect("a number in full");
    assert_eq!(after("--array"), format!("0-{}", count - 1));
    assert_eq!((after("--shard-base"), after("--shard-index")), ("0".to_owned(), "SLURM_ARRAY_TASK_ID".to_owned()));
    let code = text.lines().filter(|line| !line.starts_with('#')).collect::<String>();
    assert!(!code.contains("SLURM_ARRAY_TASK_COUNT"), "of a task that is submitted again it says 1");
}

#[test]
fn dask_tries_nothing_again_that_would_come_out_the_same() {
    let line = recipe("dask-shards.py").lines().find_map(|line| line.strip_prefix("HOPELESS = ").map(str::to_owned));
    let codes: Vec<_> = codes_not_to_retry().as_array().expect("a list").iter().map(Json::to_string).collect();
    assert_eq!(line, Some(format!("({})", codes.join(", "))));
}

#[test]
fn every_recipe_opens_with_how_to_use_it() {
    let mut names: Vec<_> = std::fs::read_dir(Path::new(ROOT).join("docs/examples/recipes"))
        .expect("a folder")
        .map(|entry| entry.expect("an entry").file_name().into_string().expect("text"))
        .collect();
    names.sort();
    assert!(names.len() >= 6, "{names:?}");
    for name in names {
        let text = recipe(&name);
        let opening: Vec<_> = text.lines().filter(|line| !line.starts_with("#!")).take(3).collect();
        let comment = opening.iter().all(|line| line.starts_with('#')) || opening[0].starts_with("\"\"\"");
        assert!(comment, "{name} does not open with a comment");
    }
}

/// Runs a recipe with shell scripts in place of the programs that it calls. Returns its exit code
/// and what they have added to the file `log`.
#[cfg(unix)]
fn with_programs(
    name: &str,
    args: &[&str],
    programs: &[(&str, &str)],
    variables: &[(&str, &str)],
) -> (Option<i32>, String) {
    use std::process::Command;
    let folder = folder(name);
    for (program, script) in programs {
        // Another process writes it: a file that a thread of this one has open cannot be executed.
        let install = r#"printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod +x "$0""#;
        assert!(
            Command::new("sh")
                .args(["-c", install, program, script])
                .current_dir(&folder)
                .status()
                .expect("sh")
                .success()
        );
    }
    let mut bash = Command::new("bash");
    bash.arg(Path::new(ROOT).join("docs/examples/recipes").join(name)).args(args).current_dir(&folder).env_clear();
    bash.env("PATH", format!("{}:{}", folder.display(), std::env::var("PATH").expect("a path")));
    let output = bash.envs(variables.iter().copied()).output().expect("bash runs");
    (output.status.code(), std::fs::read_to_string(folder.join("log")).expect("a log"))
}

#[test]
#[cfg(unix)]
fn kubernetes_merges_as_soon_as_its_shards_have_ended_well_or_not() {
    // Each Job runs at the first look, stops its pods at the second, and has ended at the third.
    let kubectl = r#"echo "$1" >>log; [ "$1" = get ] || exit 0
        case $(grep -c get log) in 1 | 4) ;; 2 | 5) echo "$SOON" ;; 3 | 6) echo "$SOON $END" ;; *) exit 9 ;; esac"#;
    for (soon, end, code) in [("SuccessCriteriaMet", "Complete", 0), ("FailureTarget", "Failed", 1)] {
        let variables = [("SOON", soon), ("END", end), ("POLL_SECONDS", "0")];
        let ran = with_programs("kubernetes.sh", &[], &[("kubectl", kubectl)], &variables);
        assert_eq!(ran, (Some(code), "create\nget\nget\nget\n".repeat(2) + "logs\n"));
    }
}

#[test]
#[cfg(unix)]
fn the_parallel_of_moreutils_is_not_taken_for_that_of_gnu() {
    let ran = |parallel| {
        with_programs("parallel.sh", &["2"], &[("parallel", parallel), ("shaketable", "echo $1 >>log")], &[]).1
    };
    assert_eq!(ran("echo 'parallel [OPTIONS] command -- arguments'; exit 1"), "run\nrun\nmerge\n");
    assert_eq!(ran("echo 'GNU parallel 20221122'; echo $1 >>log"), "--version\n--will-cite\nmerge\n");
}

#[test]
#[cfg(unix)]
fn a_task_of_slurm_uses_the_cores_that_it_was_given() {
    let jobs =
        |variables| with_programs("slurm.sh", &[], &[("shaketable", "echo $SHAKETABLE_JOBS >>log")], variables).1;
    assert_eq!([jobs(&[]), jobs(&[("SLURM_CPUS_PER_TASK", "4")])], ["1\n", "4\n"]);
}

#[test]
#[cfg(unix)]
fn an_application_needs_only_a_suite_or_only_a_scenario() {
    let (github, gitlab) = (yaml("github-application.yml"), yaml("gitlab-application.yml"));
    let step = github["jobs"]["test"]["steps"].as_array().unwrap().iter().find(|step| step["name"] == "Test").unwrap();
    for (script, defaults, event, request) in [
        (&step["run"], &github["env"], "GITHUB_EVENT_NAME", "pull_request"),
        (&gitlab["shaketable"]["script"][0], &gitlab["variables"], "CI_PIPELINE_SOURCE", "merge_request_event"),
    ] {
        let script =
            format!("shaketable() {{ echo $1 $2 $3 $4; [ $1 != \"$FAILS\" ]; }}\n{}", script.as_str().unwrap());
        let check = |variables: &[(&str, &str)], code, calls: &str| {
            let mut bash = std::process::Command::new("bash");
            bash.args(["-ec", &script]).current_dir(folder("application-recipe")).env(event, request);
            bash.envs(["SUITE", "SCENARIO"].map(|name| (name, defaults[name].as_str().unwrap())));
            let output = bash.envs(variables.iter().copied()).output().unwrap();
            assert_eq!((output.status.code(), &*String::from_utf8_lossy(&output.stdout)), (Some(code), calls));
        };
        let (suite, scenario) = (("SUITE", "pytest"), ("SCENARIO", "a.toml"));
        check(&[], 2, "");
        check(&[suite], 0, "test --from 0 --known\n");
        check(&[suite, (event, "schedule")], 0, "test --for 1h --known\n");
        check(&[scenario, (event, "schedule")], 0, "hunt a.toml --for 2h\n");
        check(&[suite, scenario, ("FAILS", "test")], 1, "test --from 0 --known\nrun a.toml --strategy auto\n");
    }
}

#[test]
#[cfg(unix)]
fn gitlab_shows_the_tests_of_every_command() {
    let pipeline = yaml("gitlab-application.yml");
    let job = &pipeline["shaketable"];
    let declared = job["artifacts"]["reports"]["junit"].as_str().expect("`artifacts:reports:junit`");
    // The mock appends its command to the file of `--junit`.
    let mock = r#"shaketable() {
        local name=$1; while [ "$1" != --junit ]; do shift || return; done
        mkdir -p "$(dirname "$2")"; echo "$name" >>"$2"
    }"#;
    let script = job["script"][0].as_str().expect("a script");
    let script = format!("{mock}\n({script})\nfor file in {declared}; do echo $(cat \"$file\"); done | sort");
    for (source, commands) in [("merge_request_event", "regress\nrun\ntest\n"), ("schedule", "hunt\nregress\ntest\n")] {
        let folder = folder("gitlab-reports");
        std::fs::create_dir_all(folder.join("scenarios/regressions")).expect("a folder");
        common::file(&folder, "scenarios/regressions/case.toml", "");
        let mut bash = std::process::Command::new("bash");
        bash.args(["-ec", &script]).current_dir(&folder);
        bash.envs([("CI_PIPELINE_SOURCE", source), ("SUITE", "pytest"), ("SCENARIO", "a.toml")]);
        assert_eq!(String::from_utf8_lossy(&bash.output().expect("bash runs").stdout), commands);
    }
}

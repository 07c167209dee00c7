//! Time in which nothing happens costs no events.

use serde_json::Value;

use super::harnesses::{Harness, SCENARIO, TEMPLATES};
use super::project::Project;
use crate::common::{file, folder};

/// Returns the result of a scenario's only run.
fn run(project: &Project, scenario: &str, code: i32) -> Value {
    file(&project.0, "s.toml", scenario);
    project.json("run s.toml --seed=0", code)["scenarios"][0].take()
}

fn events(result: &Value) -> u64 {
    result["coverage"]["events"].as_u64().unwrap_or_else(|| panic!("{result}"))
}

#[test]
fn an_idle_day_with_a_test_has_few_events() {
    let project = Project(folder("programs-idle-day"));
    let scenario = |duration: &str| {
        format!(
            "protocol = 'program'\nduration = '{duration}'\n[program]\n\
             groups.app = {{ role = 'service', command = 'sleep infinity' }}\n\
             test = {{ during = 'sleep 50', after = 'sleep 1' }}\n"
        )
    };
    assert!(events(&run(&project, &scenario("40h"), 0)) < 100);
}

fn template(name: &str, driver: &str, script: &str) -> Harness {
    let harness = Harness::new(name);
    harness.app("reporter setup; sleep infinity", TEMPLATES).command(driver, script);
    harness.command("eventually_b", "true");
    harness
}

#[test]
fn a_template_has_no_events_while_its_only_driver_sleeps() {
    let harness = template("idle-template", "singleton_driver_a", "sleep infinity");
    assert!(events(&run(&harness.0, &format!("duration = '40h'\n{SCENARIO}"), 0)) < 100);
}

#[test]
fn a_template_sleeps_through_an_outage_and_resumes_at_its_end() {
    // The driver fails from the second hour on. The heal is too late to start it.
    let harness = template("resumed-template", "parallel_driver_a", "[ $(date +%H) = 00 ]");
    for fault in ["kill", "crash", "pause", "terminate"] {
        let outage = format!("[[fault]]\n{fault} = {{ node = 'app', at = '1ms', for = '1h' }}\n");
        let result = run(&harness.0, &format!("duration = '4h'\n{SCENARIO}{outage}"), 1);
        assert!(result.to_string().contains("parallel_driver_a` on app exited with code 1"), "{fault}: {result}");
        assert!(events(&result) < 1_000, "{fault}: {result}");
    }
}

#[test]
fn clients_back_off_during_a_long_outage_and_resume_at_the_heal() {
    let project = Project::new("store", "backoff");
    let scenario = |pause: &str| {
        format!(
            "protocol = 'program'\nnodes = 1\nduration = '62s'\nheal = {{ at = '60s', within = '2s' }}\n\
             [program]\ncommand = './store serve {{name}} {{data}}'\nlog.ready = 'is ready'\n\
             [clients]\ncommand = './store client'\nworkload = 'register'\ncount = 1\npause = '{pause}'\n\
             [[fault]]\nkill = {{ node = 'n1', at = '1s', for = '59s' }}\n"
        )
    };
    // At a steady rate, a tenth of the pause would give about ten times the events.
    let [fast, slow] = ["50ms", "500ms"].map(|pause| events(&run(&project, &scenario(pause), 0)));
    assert!(fast < slow * 5, "{fast} events, and {slow} with a longer pause");
}

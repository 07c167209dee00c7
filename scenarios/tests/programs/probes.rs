//! After the heal, a published port must respond as it does without faults.

use super::project::{Project, assert_has};

const TEST: &str = "[program.test]\nduring = 'sleep 3'\n";

fn scenario(mode: &str, rest: &str) -> String {
    format!(
        "protocol = 'program'\nduration = '6s'\nseeds = '0..1'\n\
         [program.groups.web]\nrole = 'service'\ncommand = './broken {mode}'\npublish = ['8080']\n\
         [[fault]]\nkill = {{ node = 'web', at = '2s', for = '500ms' }}\n{rest}"
    )
}

#[test]
fn a_response_that_differs_from_the_baseline_is_a_violation() {
    let project = Project::new("broken", "baseline");
    for (mode, reason) in [
        ("error", "HTTP status 500"),
        ("redirect", "the response is a redirect"),
        ("limit", "HTTP status 429"),
        ("truncate", "the body of the response is incomplete"),
    ] {
        assert_has(&project.run(&scenario(mode, ""), 1), &["invariant/ready-after-heal", reason]);
    }
}

#[test]
fn each_probe_follows_the_redirects_again() {
    let project = Project::new("broken", "correct");
    for rest in ["", TEST] {
        project.run(&scenario("correct", rest), 0);
        project.run(&scenario("session", rest), 0);
    }
}

#[test]
fn http_probes_follow_the_tests() {
    let project = Project::new("broken", "tests");
    assert_has(&project.run(&scenario("error", TEST), 1), &["HTTP status 500"]);
    assert_has(&project.run(&scenario("hang", TEST), 1), &["invariant/ready-after-heal"]);
}

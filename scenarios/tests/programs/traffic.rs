//! The requests of real programs in `shaketable trace`: Python's HTTP server, and DNS.

use std::fs;

use serde_json::Value;

use super::project::Project;
use crate::common::{file, folder};

const SCENARIO: &str = r#"
protocol = "program"
duration = "5s"

[program.groups.web]
role = "service"
command = "/usr/bin/python3 -S server.py"
healthcheck = { command = "test -e /tmp/ready", interval = "100ms" }

[program.test]
during = "/usr/bin/python3 -S client.py"

[[fault]]
lose-response = { node = "web", at = "1s", for = "1s" }
"#;

/// Also answers each DNS query with `NXDOMAIN`.
const SERVER: &str = r#"
import http.server, socket, threading
def resolve():
    while True:
        query, client = udp.recvfrom(512)
        udp.sendto(query[:2] + b"\x81\x83" + query[4:], client)
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("", 7001))
threading.Thread(target=resolve).start()
http.server.SimpleHTTPRequestHandler.log_message = lambda *_: None
server = http.server.HTTPServer(("", 7000), http.server.SimpleHTTPRequestHandler)
open("/tmp/ready", "w")
server.serve_forever()
"#;

const CLIENT: &str = r#"
import http.client, socket, time
def get(path):
    connection = http.client.HTTPConnection("web", 7000)
    connection.request("GET", path, headers={"Authorization": "Bearer hush"})
    connection.getresponse().read()
get("/order?token=hush")
udp = socket.socket(type=socket.SOCK_DGRAM)
for id, kind in [(1, 1), (2, 28)]:
    udp.sendto(bytes([0, id, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0]) + b"\x02db\0" + bytes([0, kind, 0, 1]), ("web", 7001))
time.sleep(1.2)
get("/order?again")
"#;

fn requests(project: &Project, options: &[&str]) -> Vec<String> {
    let listing = project.expect(&[&["trace", "t.jsonl", "--requests", "--as=json"], options].concat(), 0);
    let line =
        |it: Value| format!("{} {} {} {}", it["server"], it["request"]["text"], it["response"]["text"], it["outcome"]);
    listing.lines().map(|text| line(text.parse().expect("JSON")).replace('"', "")).collect()
}

#[test]
fn the_requests_of_a_failed_test_are_decoded_and_explained() {
    let project = Project(folder("programs-traffic-python"));
    for (name, text) in [("s.toml", SCENARIO), ("server.py", SERVER), ("client.py", CLIENT), ("order", "paid")] {
        file(&project.0, name, text);
    }
    let report = project.expect(&["replay", "s.toml", "--seed=0", "--trace=t.jsonl"], 1);
    assert!(
        report.lines().any(|line| line.starts_with("  lost response ") && line.ends_with(" GET /order?again")),
        "{report}"
    );
    let replayed: Value =
        project.command(&["replay", "s.toml", "--seed=0", "--format=json"]).stdout.parse().expect("JSON");
    let suspect = &replayed["suspect-requests"][0];
    assert_eq!([&suspect["title"], &suspect["text"]], ["lost response", "GET /order?again"], "{replayed}");
    let all = requests(&project, &[]);
    let first = [
        "web:7000 GET /order?token=*** 200 OK paid ok",
        "web:7001 DNS A db NXDOMAIN error",
        "web:7001 DNS AAAA db NXDOMAIN error",
    ];
    assert_eq!(all[..3], first);
    assert!(all[3].starts_with("web:7000 GET /order?again 200 OK") && all[3].ends_with("response lost"), "{all:?}");
    assert_eq!(requests(&project, &["--unanswered"]), all[3..]);
    assert_eq!(requests(&project, &["--connection=web:7001"]), all[1..3]);

    let packets = project.expect(&["trace", "t.jsonl", "--connection=7001"], 0);
    assert!(packets.contains("web receives from c1: DNS AAAA db") && !packets.contains("GET"), "{packets}");
    let unknown = project.expect(&["trace", "t.jsonl", "--connection=web:7002"], 2);
    assert!(unknown.contains("did you mean `web:700"), "{unknown}");
    for format in ["text", "json", "perfetto", "mermaid"] {
        let text = project.expect(&["trace", "t.jsonl", "--full", "--from=0s", "--as", format], 0);
        assert!(text.contains("GET /order?token=***") && !text.contains("hush"), "{format}: {text}");
    }
}

#[test]
fn a_secret_of_the_scenario_is_masked_in_the_trace_file() {
    let project = Project(folder("programs-traffic-secret"));
    let send = "import os, socket, time; time.sleep(1); \
                socket.socket(type=socket.SOCK_DGRAM).sendto(b'\\0is ' + os.environb[b'API_TOKEN'], ('sink', 9)); \
                time.sleep(99)";
    file(&project.0, "send.py", send);
    file(&project.0, ".env", "API_TOKEN=hush-hush\n");
    let services = "services:\n  sink: { command: sleep 99 }\n  app:\n    command: /usr/bin/python3 -S send.py\n    \
                    environment: [API_TOKEN]\n";
    file(&project.0, "compose.yaml", services);
    file(
        &project.0,
        "s.toml",
        "protocol = 'program'\nduration = '5s'\n[program]\ncompose = 'compose.yaml'\nimage = ''\n",
    );
    let output = project.command(&["replay", "s.toml", "--seed=0", "--trace=t.jsonl"]);
    let trace = fs::read_to_string(project.0.join("t.jsonl")).expect(&output.stderr);
    assert!(trace.contains(r#""data":".is *********","dots":"AA""#) && !trace.contains("hush"), "{trace}");
}

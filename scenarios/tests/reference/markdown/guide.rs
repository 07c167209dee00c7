//! The text that makes a page readable by itself: its introductions, and the terms that it uses.

const TERMS: &str = include_str!("terms.txt");

/// Returns the text of a page between its introduction and the definitions of its terms.
pub(super) fn framed(page: &str, text: &str) -> String {
    let introduction = page_introduction(page).map(|it| format!("\n{it}\n")).unwrap_or_default();
    let terms = terms(page, &format!("{introduction}{text}"));
    if terms.is_empty() {
        return introduction + text;
    }
    let list = String::from_iter(terms.iter().map(|(term, definition)| format!("- **{term}**: {definition}\n")));
    format!("{introduction}\nThe page ends with [the definitions of its terms](#terms).\n{text}\n## Terms\n\n{list}")
}

fn page_introduction(page: &str) -> Option<&'static str> {
    Some(match page {
        "faults" => {
            "This page lists the faults that a scenario can inject. Each fault type has its own keys, and also \
             accepts [the keys of the schedule](#fault), which say when the fault begins and ends."
        }
        "keys" => {
            "This page lists the keys of a scenario file, table by table. Each example is an excerpt from a \
             scenario. The option `--set` takes the name in the heading, as in `--set network.loss=1%`."
        }
        "protocols" => {
            "This page describes the built-in protocols. For each one, it lists the faults that the protocol \
             tolerates, the notation of its reports, its milestones, its planted bugs and its keys. A scenario \
             enables a planted bug with a value such as `protocol = \"raft/forgets-vote\"`. A *mode* is a set of \
             parameters and faults that together exercise one feature, and a hunt picks modes at random. A \
             number after § refers to a section of the protocol's paper."
        }
        "workloads" => {
            "A workload generates the operations of the clients, and `workload` in `[clients]` selects it. The \
             keys of a workload go into the same table, beside [the keys that all workloads have](keys.md#clients)."
        }
        "checks" => {
            "This page lists the checks of a run, the consistency levels that a history can be checked for, and the \
             models of `shaketable check`. The entry of a check or a level begins with what must hold."
        }
        "properties" => {
            "A violation is named after its [check](checks.md#checks), and after the property, operation or level \
             that failed. The entries under [`invariant`](#invariant) state what must hold. All other entries \
             state what has gone wrong. An invariant lists the built-in protocols or the workloads that it applies \
             to.\n\nA number after § refers to a section of the named paper, or else of the \
             paper of the first protocol that the entry applies to. The name of an `isolation` anomaly ends with \
             `-process` if its cycle relies on the order of one client's transactions. It ends with `-realtime` \
             if its cycle relies on the real-time order of transactions."
        }
        "results" => "This page explains the words with which reports state a result.",
        "reports" => {
            "This page explains the figures and labels in reports, and the files that commands read and write."
        }
        "trace" => "A trace records every event of one run. This page describes its format, for programs that read it.",
        "limits" => "This page lists the limits on the size of runs and files, and says what happens beyond each.",
        "search" => {
            "This page describes how hunts search Rust protocols for bugs. The option `--strategy` selects a strategy."
        }
        "program-keys" => {
            "A scenario of programs has these keys, in addition to [the keys of every scenario](keys.md). A part of \
             a heading in capitals, such as `NAME`, stands for a name that you choose. Each example is an excerpt \
             from a scenario."
        }
        "program-search" => {
            "This page describes how hunts search programs for bugs, how a fix is verified, and what the reports of \
             both contain."
        }
        "test-commands" => {
            "This page describes how Shaketable runs your own tests, which `[program.test]` names. `setup` prepares \
             the tests, `during` runs while faults are injected, and `after` runs after the heal. `within` is the \
             time limit of `during` and `after`, and counts from the heal."
        }
        "compose" => "This page describes how Shaketable reads Compose files and images, and how it runs containers.",
        "linux" => {
            "A simulated machine behaves like Linux 6.1, except as this page describes. A machine either has the \
             files of a container image, or sees the files of the host. Where a feature is said to end the run, the \
             result of that run is inconclusive."
        }
        _ => return None,
    })
}

/// Returns the introduction of the section with the entries of this kind.
pub(super) fn section_introduction(kind: &str) -> Option<&'static str> {
    Some(match kind.split(", ").next()? {
        "a gap in the evidence" => {
            "A gap is something that the runs did not test, although no check failed. Reports list gaps under \
             `not tested`, and JSON has these names in the field `kind`."
        }
        "a remark in reports" => {
            "A remark is an observation that changes no verdict. JSON has these names in the field `kind`."
        }
        "a fault pattern of hunts" => {
            "A hunt of programs tries each of these patterns on one or more targets. A target is a node, such as \
             the leader of a cluster, or a dependency, which is a service that other services call."
        }
        "a mechanism of the strategy `auto`" => {
            "Each mechanism generates one class of faults or settings. Each seed combines a few mechanisms."
        }
        "a consistency level" => {
            "`level` in `[check]` selects one of these levels. Each entry lists the models that support the level."
        }
        "a model for `shaketable check`" => {
            "The option `--model` selects one of these models. Each entry lists the operations that a history may have."
        }
        "a condition of alert tests" => {
            "A [test of alert rules](#rule-test) ties each alert to one of these conditions."
        }
        "an exported metric" => "[`shaketable metrics`](#metrics) exports these metrics.",
        _ => return None,
    })
}

/// Returns the lowercase words of a text, with a space before and after each.
fn words(text: &str) -> String {
    let words = text.split(|it: char| !it.is_alphanumeric() && it != '-').filter(|word| !word.is_empty());
    words.fold(" ".to_owned(), |all, word| all + &word.to_lowercase() + " ")
}

/// Returns each term that a page or one of its definitions uses, with its definition, by name.
pub(super) fn terms(page: &str, text: &str) -> Vec<(&'static str, &'static str)> {
    let (mut unused, mut applies) = (Vec::new(), false);
    for line in TERMS.lines().filter(|line| !line.starts_with('#')) {
        match line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
            Some(pages) => applies = pages.split(' ').any(|name| name == "all" || name == page),
            None => unused.extend(applies.then(|| line.split_once(": ").expect("an entry starts with its term"))),
        }
    }
    let (mut used, mut unread) = (Vec::new(), vec![words(text)]);
    while let Some(text) = unread.pop() {
        let has = |form: &str| memchr::memmem::find(text.as_bytes(), form.as_bytes()).is_some();
        let has_form = |form: String| has(&form) || has(&format!("{}s ", form.trim_end()));
        for (forms, definition) in unused.extract_if(.., |(forms, _)| forms.split(" | ").map(words).any(has_form)) {
            used.push((forms.split(" | ").next().unwrap_or(forms), definition));
            unread.push(words(definition));
        }
    }
    used.sort_by_key(|(term, _)| term.to_lowercase());
    used
}

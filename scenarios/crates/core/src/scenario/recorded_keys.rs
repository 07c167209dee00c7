//! The keys of `[recorded]`, the section in which a saved case describes its run.

use shaketable_sim::param::{Param, Shape};

pub(super) static RECORDED: &[Param] = &[
    Param::required("seed", Shape::Count(0, u64::MAX), "the seed of the run"),
    Param::required("digest", Shape::Text, "the digest of all events and effects of the run, as 16 hexadecimal digits"),
    Param::required("version", Shape::Text, "the version of the tool"),
    Param::required("signature", Shape::Text, "the outcome of the run"),
    Param::optional("scenario", Shape::Text, "the scenario file that produced the run"),
    Param::optional("shrunk-from", Shape::Text, "the digest of the run that this case was shrunk from"),
    Param::optional(
        "execution-model",
        Shape::Count(1, 1_000_000),
        "the version of the execution model under which a case of programs was recorded. It only determines how \
         `cause` is read, and is 1 by default",
    ),
    Param::optional(
        "cause",
        Shape::Text,
        "the message of a crash or a failed test, or the service that did not recover",
    ),
    Param::optional(
        "stated-checks",
        Shape::Flag,
        "whether `[check]` in this case lists every rule of consensus that was \
        disabled in the run",
    ),
    Param::optional("minimal-faults", Shape::Flag, "whether experiments have shown that the failure needs each fault"),
    Param::optional("recovery-bound", Shape::Span, "the recovery bound of a case of programs before it was shrunk"),
    Param::optional(
        "generated-workload",
        Shape::Flag,
        "whether shrinking has replaced the workload of [clients] by the script",
    ),
    Param::optional("cpu", Shape::Text, "the processor that programs saw"),
    Param::optional(
        "search-seeds",
        Shape::Count(1, 1_000_000),
        "a factor for the minimum number of variations that are tried if the programs differ from the recorded ones",
    ),
    Param::optional(
        "aims",
        Shape::Names,
        "the events at which faults were injected, each as \"fault N EVENT NODE [+DELAY]\"",
    ),
    Param::optional(
        "failure-rates",
        Shape::Names,
        "how often variations failed with the bug, each as \"VARIATION FAILURES of RUNS\"",
    ),
    Param::optional("location", Shape::Text, "the directory of a regression case, relative to its project"),
    crate::stored::program_cases::SCENARIO_DIGEST,
    Param::optional(
        "scenario-settings",
        Shape::Names,
        "hashes of the values in the original scenario, which show the keys \
        that have changed there since the case was saved",
    ),
    Param::optional(
        "scenario-text",
        Shape::Text,
        "the original scenario, if a command such as `test` has generated it",
    ),
    Param::optional("test", Shape::Text, "the test that sent the request of a crash or a race"),
    Param::optional(
        "senders",
        Shape::Names,
        "the tests that sent writes like the failing one, so that the request is still \
        found if it moves to another test",
    ),
    Param::optional(
        "write-kinds",
        Shape::Names,
        "a digest of each kind of write request that the suite sent, so that new \
        kinds can be recognized",
    ),
    Param::optional(
        "passed-marks",
        Shape::Count(0, 1_000_000),
        "the number of unnamed tests that passed without faults",
    ),
    Param::optional(
        "skipped-marks",
        Shape::Count(0, 1_000_000),
        "the number of unnamed tests that were skipped without \
        faults",
    ),
    Param::optional(
        "patterns",
        Shape::Names,
        "the fault patterns that caused this failure too. A fix must also pass these \
        patterns",
    ),
    Param::optional(
        "pattern-window",
        Shape::Span,
        "the length of the period before the heal in the runs that tried the \
        recorded `patterns`",
    ),
    Param::optional(
        "waived",
        Shape::Names,
        "the reasons for doubting the fix that `regress refresh --accept diverged` has \
        overridden",
    ),
    Param::optional("files", Shape::Names, "the host files that programs read, each as \"SHA256  PATH\""),
    Param::optional("acted", Shape::Names, "how often each fault took effect, in file order, each as \"KIND ×TIMES\""),
    Param::optional(
        "messages",
        Shape::Names,
        "message counts, each line as \"FROM→TO KIND eEPOCH ×COUNT, …\"; used to compare a diverging replay \
             with the recording",
    ),
    Param::optional(
        "checkpoints",
        Shape::Names,
        "intermediate digests, each as \"EVENTS TIME DIGEST\"; used to locate where a replay diverges",
    ),
];

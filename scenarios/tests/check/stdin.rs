//! Tests histories that come from standard input.

use std::fs;
use std::path::Path;

use super::{check, check_stdin, gzipped, histories};
use crate::common::{ROOT, folder};
use crate::scale::scaled;

#[test]
fn a_history_comes_from_stdin_compressed_or_not_whatever_its_name_sampled() {
    let folder = folder("check-gzip");
    let mut paths = histories();
    if scaled(true, false) {
        // The small sample has one history of each file type.
        paths.sort_by_key(|path| Path::new(path).extension().map(ToOwned::to_owned));
        paths.dedup_by_key(|path| Path::new(path).extension().map(ToOwned::to_owned));
    }
    for path in paths {
        let bytes = fs::read(Path::new(ROOT).join(&path)).expect("a history");
        let plain = check(&[&path]);
        let expected = plain.stdout.replace(&path, "stdin");
        let packed = gzipped(&bytes);
        for input in [&bytes, &packed, &[&b"\xef\xbb\xbf"[..], &bytes].concat()] {
            let output = check_stdin(&[], input);
            assert_eq!((&output.stdout, output.code), (&expected, plain.code), "{path}: {}", output.stderr);
        }
        let name = folder.join("history");
        fs::write(&name, &packed).expect("a file");
        assert_eq!(check(&[name.to_str().expect("text")]).code, plain.code, "{path}");
        // A truncated file is an error, not a shorter history.
        let cut = check_stdin(&[], &packed[..packed.len() - 12]);
        assert!(cut.code == Some(2) && cut.stderr.contains("stdin:"), "{path}: {}{}", cut.stdout, cut.stderr);
    }
}

#[test]
#[cfg(unix)]
fn an_interrupt_keeps_what_was_found() {
    use std::io::Write;
    use std::os::unix::process::ExitStatusExt;
    use std::process::Stdio;

    use super::HISTORIES;
    use crate::common::command;

    let good = format!("{HISTORIES}/cas-ok.edn");
    let mut command = command(&["check", &good, "-"]);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program runs");
    let mut pipe = child.stdin.take().expect("a pipe"); // It stays open.
    // This exceeds the pipe's capacity, so it returns only after the first history is checked.
    let read = "{:process 0, :type :invoke, :f :read}\n{:process 0, :type :ok}\n";
    pipe.write_all(read.repeat(20_000).as_bytes()).expect("the program reads its input");
    let kill = std::process::Command::new("kill").args(["-INT", &child.id().to_string()]).status().expect("kill runs");
    assert!(kill.success());
    let output = child.wait_with_output().expect("it ends");
    drop(pipe);
    assert_eq!(output.status.signal(), Some(2));
    let stdout = String::from_utf8(output.stdout).expect("text");
    assert!(stdout.starts_with("linearizable "), "{stdout}");
}

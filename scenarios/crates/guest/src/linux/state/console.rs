//! The standard streams of a program.

use std::rc::Rc;

use crate::model::duplicate::duplicate;
use crate::model::file::{File, Kind};
use crate::model::pipe::{Reader, Writer, pipe};
use crate::model::scheduler::Tid;
use crate::{Job, Output};

/// The supervisor empties the pipes at once, so that no write to them blocks.
pub(in crate::linux) const CAPACITY: usize = usize::MAX / 2;

pub(in crate::linux) struct Console {
    pub(in crate::linux) stdin: Writer,
    /// Standard output and standard error, each with its unfinished line.
    outputs: [(Reader, Vec<u8>); 2],
    /// Its job, if the parts of lines are reported.
    pub(in crate::linux) followed: Option<Job>,
}

duplicate!(Console: deep [stdin, outputs] clone [followed]);

impl Console {
    /// Returns the console, and the files of descriptors 0 to 2.
    pub(in crate::linux) fn new() -> (Console, [Rc<File>; 3]) {
        let [(input, stdin), (stdout, output), (stderr, errors)] = [(); 3].map(|()| pipe(CAPACITY, false));
        let files = [Kind::PipeReader(input), Kind::PipeWriter(output), Kind::PipeWriter(errors)];
        (
            Console { stdin, outputs: [(stdout, Vec::new()), (stderr, Vec::new())], followed: None },
            files.map(|kind| File::new(kind, false)),
        )
    }

    pub(in crate::linux) fn is_followed_output(&self, file: &File) -> bool {
        self.followed.is_some() && matches!(&file.kind, Kind::PipeWriter(writer) if self.outputs[0].0.is_fed_by(writer))
    }

    /// Moves complete lines to `outputs`, or all text if `flush` is set. Returns the number of new
    /// bytes.
    pub(in crate::linux) fn drain(&mut self, flush: bool, outputs: &mut Vec<Output>) -> u64 {
        let mut count = 0;
        for ((reader, line), output) in self.outputs.iter_mut().zip([Output::Stdout, Output::Stderr]) {
            let bytes = reader.read(usize::MAX, false).unwrap_or_default().bytes;
            count += bytes.len() as u64;
            let emit = |line: &mut Vec<u8>, outputs: &mut Vec<Output>| {
                let text = String::from_utf8_lossy(line.trim_ascii_end()).into_owned();
                let whole = line.strip_suffix(b"\r\n").or(line.strip_suffix(b"\n")).unwrap_or(line);
                outputs.extend((text.as_bytes() != whole).then(|| Output::Verbatim(verbatim(whole))));
                outputs.push(output(text));
                line.clear();
            };
            for piece in bytes.split_inclusive(|&byte| byte == b'\n') {
                let (text, starts_line) = (piece.strip_suffix(b"\n").unwrap_or(piece), line.is_empty());
                if let Some(job) = self.followed.filter(|_| !starts_line || text.len() == piece.len()) {
                    outputs.push(Output::JobText {
                        job,
                        text: String::from_utf8_lossy(text).into_owned(),
                        starts_line,
                    });
                }
                line.extend(piece);
                if piece.ends_with(b"\n") {
                    emit(line, outputs);
                }
            }
            if flush && !line.is_empty() {
                emit(line, outputs);
            }
        }
        count
    }
}

fn verbatim(line: &[u8]) -> String {
    let mut text = String::new();
    for chunk in line.utf8_chunks() {
        text += chunk.valid();
        text.extend(chunk.invalid().iter().map(|byte| format!("{}{byte:02x}", char::REPLACEMENT_CHARACTER)));
    }
    text
}

/// A job that still has a process.
pub(in crate::linux) struct RunningJob {
    /// Its first process, until that ends.
    pub(in crate::linux) leader: Option<Tid>,
    pub(in crate::linux) console: Console,
    /// Whether a user has started it to examine the machine.
    pub(in crate::linux) is_attached: bool,
}

duplicate!(RunningJob: deep [console] clone [leader, is_attached]);

impl RunningJob {
    pub(in crate::linux) fn drain(&mut self, job: Job, flush: bool, outputs: &mut Vec<Output>) -> u64 {
        let mut lines = Vec::new();
        let count = self.console.drain(flush, &mut lines);
        outputs.extend(lines.into_iter().filter_map(|output| match output {
            Output::Stdout(line) | Output::Stderr(line) => Some(Output::JobLine(job, line)),
            Output::Verbatim(_) => None,
            other => Some(other),
        }));
        count
    }
}

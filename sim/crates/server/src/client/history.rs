//! Records operations for `shaketable check`, as the lines that a trace has for its clients.

use std::fmt::Display;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::Serialize;
use shaketable_sim::base::id::{ClientId, OpId};
use shaketable_sim::node::encoding::encode;

use crate::error::Error;

/// A file to which clients append their operations. Clients in several processes of one machine
/// may share it, because the order of its lines replaces a clock.
///
/// The check assumes that it has every operation since the cluster was formatted.
#[derive(Clone, Debug)]
pub struct Recording {
    path: PathBuf,
    file: Arc<File>,
}

#[derive(Serialize)]
#[serde(untagged, rename_all_fields = "kebab-case")]
enum Line<'a> {
    Header {
        trace: u32,
        #[serde(skip_serializing_if = "Option::is_none")]
        model: Option<&'a str>,
    },
    Invocation {
        client: ClientId,
        operation: OpId,
        op: String,
    },
    Response {
        request: OpId,
        ret: String,
    },
    GiveUp {
        gave_up: OpId,
        fate: &'a str,
    },
}

impl Recording {
    /// Creates a history, or continues it. For a service of your own, `model` is the name of its
    /// workload, and your simulator checks the file. Built-in services need none.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn open(path: &Path, model: Option<&str>) -> Result<Recording, Error> {
        let file = File::options().create(true).append(true).open(path).map_err(Error::file(path))?;
        let is_empty = file.metadata().map_err(Error::file(path))?.len() == 0;
        let recording = Recording { path: path.to_owned(), file: Arc::new(file) };
        if is_empty {
            recording.write(&Line::Header { trace: 1, model })?;
        }
        Ok(recording)
    }

    /// Call this before the first attempt is sent.
    pub(super) fn invoked(&self, id: OpId, op: &dyn Display) -> Result<(), Error> {
        self.write(&Line::Invocation { client: id.client, operation: id, op: op.to_string() })
    }

    pub(super) fn returned(&self, id: OpId, ret: &dyn Display) -> Result<(), Error> {
        self.write(&Line::Response { request: id, ret: ret.to_string() })
    }

    pub(super) fn gave_up(&self, id: OpId, has_failed: bool) -> Result<(), Error> {
        self.write(&Line::GiveUp { gave_up: id, fate: if has_failed { "failed" } else { "unknown" } })
    }

    /// Writes a line with one call and without a buffer, so that it survives a kill of the client.
    fn write(&self, line: &Line<'_>) -> Result<(), Error> {
        let mut bytes = encode(line).expect("it has only names and texts");
        bytes.push(b'\n');
        (&*self.file).write_all(&bytes).map_err(Error::file(&self.path))
    }
}

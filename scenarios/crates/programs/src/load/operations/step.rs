//! Reads the steps of one operation template. The shapes of their values have been checked.

use shaketable_sim::base::id::NodeId;
use shaketable_sim::param::{Raw, RawKind, suggest};

use super::declare::is_numbered;
use crate::load::{Reader, text};
use crate::spec::operations::select::{Condition, Selector};
use crate::spec::operations::text::Text;
use crate::spec::operations::workloads::{COMMON, FROM, OperationType, RESTORE, REVISION, Returns};
use crate::spec::operations::{Extract, Parts, Socket, Step, Template, Transport, is_token};
use crate::spec::program::{PLACEHOLDERS, Software};
use crate::spec::template::is_name;
use crate::spec::text::printable;

const TRANSPORTS: [&str; 4] = ["http", "tcp", "run", "exec"];

pub(super) struct StepReader<'a> {
    pub(super) reader: &'a mut Reader,
    /// `[program.operations]`, which has the defaults.
    pub(super) table: &'a Raw,
    /// The text of the scenario.
    pub(super) source: &'a str,
    pub(super) nodes: &'a [NodeId],
    /// That of the client's machine.
    pub(super) software: &'a Software,
    /// The placeholders that the operation has so far.
    pub(super) names: Vec<String>,
}

/// Returns the tables of an operation's steps, in order.
pub(super) fn step_tables(operation: &Raw) -> Vec<&Raw> {
    let numbered = (1..=operation.entries().len()).filter_map(|number| operation.get(&number.to_string()));
    if is_numbered(operation) { numbered.collect() } else { vec![operation] }
}

impl<'a> StepReader<'a> {
    fn fail(&mut self, place: &Raw, message: impl Into<String>, help: impl Into<String>) {
        self.reader.errors.push(place.error(printable(&message.into())).help(printable(&help.into())));
    }

    pub(super) fn template(&mut self, kind: &'static OperationType, raw: &'a Raw) -> Template {
        // A backup is read first, and `restore` has what it saved.
        if kind.name != RESTORE {
            self.names = COMMON.iter().chain(kind.placeholders).map(|name| (*name).to_owned()).collect();
        }
        let tables = step_tables(raw);
        let mut steps = Vec::new();
        for (table, number) in tables.iter().zip(1..) {
            let name =
                if tables.len() > 1 { format!("step {number} of `{}`", kind.name) } else { format!("`{}`", kind.name) };
            self.check_keys(kind, table);
            steps.extend(self.step(kind, table, name));
        }
        let has = |key| tables.iter().any(|table| table.get(key).is_some());
        match kind.returns {
            Returns::Boolean if !has("declined") => {
                self.fail(raw, "missing key `declined`", "it is the condition for the result `false`")
            }
            Returns::Events | Returns::From if !self.names.iter().any(|name| name == REVISION) => self.fail(
                raw,
                "no step saves the current revision",
                "write `save = { revision = … }` in the first step",
            ),
            Returns::Transaction if !has("parts") => {
                self.fail(raw, "missing key `parts`", "write `parts = { append = …, read = … }`, and use {parts}")
            }
            _ => {}
        }
        if kind.returns.is_extracted() && steps.iter().all(|step: &Step| step.extract.is_none()) {
            steps.last_mut().into_iter().for_each(|last| last.extract = Some(Extract::Whole));
        }
        Template { kind, steps }
    }

    /// Reports the keys that would have no effect.
    fn check_keys(&mut self, kind: &OperationType, step: &Raw) {
        let has = |key| step.get(key).is_some();
        let has_socket = has("http") || has("tcp");
        for entry in step.entries() {
            let (applies, subject) = match entry.key.as_str() {
                "headers" => (has("http"), "this type of step"),
                "port" | "tls" | "end" => (has_socket, "a command"),
                "each" if has("value") => (false, "a step with `value`"),
                "value" | "each" | "decode" => (kind.returns.is_extracted(), "this operation, which returns no value"),
                "declined" => (kind.returns == Returns::Boolean, "this operation, which returns no boolean"),
                "absent" => (kind.returns.may_be_absent(), "this operation"),
                "parts" => (kind.returns == Returns::Transaction, "this operation, which is no transaction"),
                _ => (true, ""),
            };
            if !applies {
                self.fail(&entry.value, format!("`{}` does not apply to {subject}", entry.key), "remove it");
            }
        }
    }

    fn step(&mut self, kind: &OperationType, raw: &'a Raw, name: String) -> Option<Step> {
        let mut transports = TRANSPORTS.into_iter().filter_map(|key| Some((key, raw.get(key)?)));
        let (Some((key, request)), None) = (transports.next(), transports.next()) else {
            self.fail(
                raw,
                "a step needs exactly one of `http`, `tcp`, `run` and `exec`",
                "write several steps as a list",
            );
            return None;
        };
        let nodes =
            raw.get("node").and_then(|place| self.reader.nodes_named(place)).unwrap_or_else(|| self.nodes.to_vec());
        let parts = raw.get("parts").and_then(|parts| self.parts(parts));
        let mut local = Vec::from_iter(raw.get("parts").map(|_| "parts"));
        let body = raw.get("body").map(|body| self.text(body, &self.string(body), &local));
        let headers = if key == "http" { self.headers(raw, &local) } else { Vec::new() };
        local.extend(raw.get("body").map(|_| "body"));
        let transport = match key {
            "http" => self.http(request, &local).map(|(method, path)| Transport::Http {
                socket: self.socket(raw),
                method,
                path,
                headers,
            }),
            "tcp" => Some(Transport::Tcp {
                socket: self.socket(raw),
                text: self.text(request, &self.string(request), &local),
            }),
            _ => self.command(request, (key == "exec").then_some(nodes[0]), &local),
        };
        let [ok, until, absent, declined] =
            ["ok", "until", "absent", "declined"].map(|key| self.condition(raw.get(key)));
        let rejected = self.condition(self.setting(raw, "rejected"));
        let value = raw.get("value").and_then(|place| self.selector(place)).map(Extract::Value);
        let each = raw.get("each").and_then(|place| self.selector(place)).map(Extract::Each);
        let save = self.save(kind, raw);
        Some(Step {
            name,
            line: self.source.get(..raw.at.start).unwrap_or_default().matches('\n').count() + 1,
            transport: transport?,
            nodes,
            body,
            parts,
            ok,
            until,
            rejected,
            absent,
            declined,
            save,
            extract: value.or(each),
            is_base64: raw.get("decode").is_some(),
        })
    }

    fn setting(&self, step: &'a Raw, key: &str) -> Option<&'a Raw> {
        step.get(key).or(self.table.get(key))
    }

    /// Returns a string. Its line breaks do not depend on the editor, but `\r` stays as it is.
    fn string(&self, place: &Raw) -> String {
        let string = text(Some(place)).unwrap_or_default();
        let written = self.source.get(place.at.clone()).unwrap_or_default();
        let has_escapes = written.starts_with('"') && (written.contains("\\r") || written.contains("\\u000D"));
        if has_escapes { string.to_owned() } else { string.replace("\r\n", "\n") }
    }

    /// Reads a text whose placeholders are those of the operation, of the program, and `local`.
    fn text(&mut self, place: &Raw, string: &str, local: &[&str]) -> Text {
        let parsed = Text::parse(string).map_err(|(message, help)| self.fail(place, message, help)).unwrap_or_default();
        let program = &self.reader.program;
        let own: Vec<&str> = self.names.iter().map(String::as_str).chain(local.iter().copied()).collect();
        let is_unknown = |name: &&str| !own.contains(name) && program.placeholder(name, 0, 1, false).is_none();
        if let Some(name) = parsed.placeholders().find(is_unknown) {
            let known = own.iter().copied().chain(PLACEHOLDERS).chain(program.ports.iter().map(|(name, _)| *name));
            let help = format!("{} (`{{{{{name}}}}}` stands for the text itself)", suggest(name, known));
            self.fail(place, format!("unknown placeholder `{{{name}}}`"), help);
        }
        parsed
    }

    fn parts(&mut self, table: &Raw) -> Option<Parts> {
        let Some((append, read)) = table.get("append").zip(table.get("read")) else {
            self.fail(table, "`parts` needs `append` and `read`", "they are the texts for the parts of a transaction");
            return None;
        };
        Some(Parts {
            append: self.text(append, &self.string(append), &["key", "value"]),
            read: self.text(read, &self.string(read), &["key"]),
            join: table.get("join").map(|join| self.string(join)).unwrap_or_default(),
        })
    }

    fn headers(&mut self, step: &Raw, local: &[&str]) -> Vec<(String, Text)> {
        let mut headers: Vec<(String, Text)> = Vec::new();
        for entry in [self.table, step].into_iter().filter_map(|table| table.get("headers")).flat_map(Raw::entries) {
            let value = self.string(&entry.value);
            if !is_token(&entry.key) || value.contains(['\r', '\n', '\0']) {
                self.fail(
                    &entry.value,
                    format!("the header `{}` is not valid", entry.key),
                    "a name is one word, and a value one line",
                );
            }
            headers.retain(|(name, _)| !name.eq_ignore_ascii_case(&entry.key));
            headers.push((entry.key.clone(), self.text(&entry.value, &value, local)));
        }
        headers
    }

    fn http(&mut self, place: &Raw, local: &[&str]) -> Option<(String, Text)> {
        let string = self.string(place);
        let parts = string.trim().split_once(' ').map(|(method, path)| (method, path.trim_start()));
        let Some((method, path)) = parts.filter(|(method, path)| is_token(method) && path.starts_with(['/', '{']))
        else {
            self.fail(
                place,
                "expected a method and a path",
                "write `GET /path`; `node`, `port` and `tls` select the server",
            );
            return None;
        };
        Some((method.to_ascii_uppercase(), self.text(place, path, local)))
    }

    fn socket(&mut self, step: &'a Raw) -> Socket {
        let port = match (self.setting(step, "port").map(|port| &port.kind), &self.reader.program.ports[..]) {
            (Some(RawKind::Int(port)), _) => *port as u16,
            (_, [(_, only)]) => *only,
            _ => {
                self.fail(self.table, "missing key `port`", "write `port = …` in [program.operations], or in the step");
                0
            }
        };
        let end = self.setting(step, "end").map(|place| {
            let end = self.text(place, &self.string(place), &[]);
            self.reader.errors.extend(end.pattern(&|_| 1.into()).err().map(|why| place.error(why)));
            end
        });
        Socket { port, has_tls: self.setting(step, "tls").is_some_and(|flag| flag.kind == RawKind::Flag(true)), end }
    }

    /// Splits a command before its values are known, so that each stays within its word.
    fn command(&mut self, place: &Raw, node: Option<NodeId>, local: &[&str]) -> Option<Transport> {
        let string = self.string(place);
        let words = self.reader.split_words(place, &string)?;
        self.reader.program.paths.mention(&string);
        let of_node = node
            .map(|node| self.reader.program.group_of(node.index(), self.reader.program.node_count()).software.clone());
        let found =
            self.reader.executable(of_node.as_ref().unwrap_or(self.software), words.first().map_or("", String::as_str));
        let executable = found.map_err(|(message, help)| self.fail(place, message, help)).ok()?;
        let args = words[1..].iter().map(|word| self.text(place, word, local)).collect();
        Some(Transport::Command { executable, args, is_on_node: node.is_some() })
    }

    fn selector(&mut self, place: &Raw) -> Option<Selector> {
        Selector::parse(&self.string(place)).map_err(|why| self.reader.errors.push(place.error(printable(&why)))).ok()
    }

    fn condition(&mut self, place: Option<&Raw>) -> Option<Condition> {
        let place = place?;
        let status = |raw: &Raw| if let RawKind::Int(status) = raw.kind { Some(status as u16) } else { None };
        Some(match &place.kind {
            RawKind::Text(_) => Condition { has: self.selector(place), ..Condition::default() },
            RawKind::Table(entries) if entries.is_empty() => {
                self.fail(place, "the condition is empty", "write `status`, `has` or `lacks`");
                return None;
            }
            _ => Condition {
                status: status(place.get("status").unwrap_or(place)),
                has: place.get("has").and_then(|has| self.selector(has)),
                lacks: place.get("lacks").and_then(|lacks| self.selector(lacks)),
            },
        })
    }

    fn save(&mut self, kind: &OperationType, step: &Raw) -> Vec<(String, Selector)> {
        let mut saved = Vec::new();
        for entry in step.get("save").map_or(&[][..], Raw::entries) {
            let name = entry.key.as_str();
            let is_taken =
                [&COMMON[..], kind.placeholders, &["key", "value", "body", "parts"]].concat().contains(&name);
            if is_taken || !is_name(name) {
                self.fail(
                    &entry.value,
                    format!("`{name}` cannot name a saved value"),
                    "write a word that is no placeholder yet",
                );
            }
            self.names.push(entry.key.clone());
            if name == REVISION && matches!(kind.returns, Returns::Events | Returns::From) {
                self.names.push(FROM.to_owned());
            }
            saved.extend(self.selector(&entry.value).map(|selector| (entry.key.clone(), selector)));
        }
        saved
    }
}

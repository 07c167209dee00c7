//! Interprets the other fields of events. A field that may hold a value or an error is either used,
//! or named in the result.

use std::mem::take;

use shaketable_sim::base::text::and_more;

use super::calls::IgnoredField;
use super::event::{Event, Kind};
use super::models::signature;
use super::roles::{Reported, Role, is_zero};
use super::value::{Value, cut};

/// Maximum number of ignored fields to remember.
const MAX_IGNORED: usize = 256;

/// What the other fields of a history have contained so far.
#[derive(Debug, Default)]
pub(super) struct OtherFields {
    pub(super) ignored: Vec<IgnoredField>,
    /// Completions that an error has made indeterminate.
    indeterminate: Errors,
    /// `ok` events that have both a value and an error.
    contradictory: Errors,
}

#[derive(Debug, Default)]
struct Errors {
    count: u64,
    /// The field, text and line of the first one.
    first: String,
}

impl OtherFields {
    /// Applies the other fields of an event of the operation `f`. `is_inferred` says that the
    /// format does not state outcomes, so that `ok` only means that the operation returned. Returns
    /// whether the operation is final.
    pub(super) fn apply(&mut self, event: &mut Event, f: &str, is_inferred: bool) -> bool {
        let fields = take(&mut event.others).into_iter();
        let mut fields = Fields(fields.map(|(name, value)| (Role::of(&name), name, value)).collect());
        let is_final = fields.flag(Role::Final) == Some(true);
        if event.key.is_none() {
            event.key = fields.take(&[Role::Key]);
        }
        match event.kind {
            Kind::Invoke => argument(event, f, &mut fields),
            Kind::Ok => self.result(event, f, is_inferred, &mut fields),
            Kind::Fail | Kind::Info => {}
        }
        if event.kind.has_value() {
            let is_unused = |role, value: &Value| role != Role::Unknown && (is_zero(value) || *value == event.value);
            for (_, name, _) in fields.0.into_iter().filter(|(role, _, value)| !is_unused(*role, value)) {
                self.ignore(name, f, event);
            }
        }
        is_final
    }

    fn result(&mut self, event: &mut Event, f: &str, is_inferred: bool, fields: &mut Fields) {
        if fields.0.iter().all(|(role, ..)| *role == Role::Unknown) {
            return;
        }
        let signature = signature(f);
        if event.value == Value::Nil {
            event.value = fields.take(&[Role::Value]).unwrap_or_default();
        }
        // Beside a result, the value of an operation with an argument repeats that argument.
        let has_result = event.value != Value::Nil && !signature.takes_argument;
        if (signature.returns || is_inferred) && !has_result {
            event.value = fields.take(&[Role::Result]).unwrap_or_else(|| take(&mut event.value));
        }
        let mut error = None;
        let mut is_missing = fields.flag(Role::Found) == Some(false);
        fields.0.retain(|(role, name, value)| {
            let reported = match (role, value) {
                (Role::Error, _) | (Role::Indeterminate, Value::Bool(_)) => Reported::by(value),
                (Role::Success, Value::Bool(false)) if !signature.returns => Reported::Error,
                (Role::Result, _) => return Reported::by(value) != Reported::NoError,
                // The invocation has the argument.
                (Role::Argument | Role::FirstArgument | Role::Expected | Role::New, _) => return false,
                _ => return true,
            };
            match reported {
                Reported::NoError => {}
                Reported::MissingKey if signature.returns => is_missing = true,
                Reported::MissingKey | Reported::Error => error = Some((name.clone(), value.clone())),
            }
            false
        });
        let success = fields.flag(Role::Success);
        if signature.is_boolean {
            let is_echo = event.value.pair().is_some();
            match success.or(is_missing.then_some(false)) {
                Some(success) if !success || is_echo || is_zero(&event.value) => event.value = Value::Bool(success),
                _ => {}
            }
        } else if signature.returns && (is_missing || success == Some(false)) && is_zero(&event.value) {
            event.value = Value::Nil;
        }
        let Some((name, error)) = error else { return };
        let errors = if is_inferred || event.value == Value::Nil {
            event.kind = Kind::Info;
            &mut self.indeterminate
        } else {
            &mut self.contradictory
        };
        if errors.count == 0 {
            errors.first = format!("`{}` is {} at line {}", cut(&name, 40), cut(&error.to_string(), 60), event.line);
        }
        errors.count += 1;
    }

    fn ignore(&mut self, name: String, f: &str, event: &Event) {
        let (in_result, beside_value) = (event.kind == Kind::Ok, event.value != Value::Nil);
        let is_same = |field: &&mut IgnoredField| field.in_result == in_result && field.name == name && field.f == f;
        if let Some(field) = self.ignored.iter_mut().find(is_same) {
            field.beside_value |= beside_value;
        } else if self.ignored.len() < MAX_IGNORED {
            self.ignored.push(IgnoredField { name, f: f.to_owned(), in_result, beside_value, line: event.line });
        }
    }

    /// Returns notes on the errors and on the ignored fields.
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (errors, what) in [
            (&self.indeterminate, "an error makes the outcome of an operation unknown"),
            (&self.contradictory, "an `ok` event with a value counts as completed, despite its error"),
        ] {
            let more = and_more(", ", errors.count as usize, 1).unwrap_or_default();
            notes.extend((errors.count > 0).then(|| format!("{what}: {}{more}", errors.first)));
        }
        let mut names: Vec<String> = Vec::new();
        for (index, field) in self.ignored.iter().enumerate() {
            if self.ignored[..index].iter().all(|earlier| earlier.name != field.name) {
                names.push(format!("`{}` (line {})", cut(&field.name, 40), field.line));
            }
        }
        notes.extend((!names.is_empty()).then(|| format!("ignored fields: {}", names.join(", "))));
        notes
    }
}

fn argument(event: &mut Event, f: &str, fields: &mut Fields) {
    // A table repeats its columns for both events of a row.
    fields.0.retain(|(role, ..)| !matches!(role, Role::Error | Role::Indeterminate | Role::Success | Role::Found));
    if event.value == Value::Nil {
        event.value = fields.take(&[Role::Value, Role::Argument]).unwrap_or_default();
    }
    if f == "cas" && event.value.pair().is_none() {
        let (expected, new) = (fields.take(&[Role::Expected, Role::FirstArgument]), fields.take(&[Role::New]));
        if expected.is_some() || new.is_some() {
            let value = take(&mut event.value);
            event.value = Value::List(match (expected, new) {
                (None, Some(new)) => vec![value, new],
                (expected, new) => vec![expected.unwrap_or_default(), new.unwrap_or(value)],
            });
        }
    } else if event.value == Value::Nil {
        event.value = fields.take(&[Role::FirstArgument]).unwrap_or_default();
    }
}

/// The fields of an event that have not been used yet.
struct Fields(Vec<(Role, String, Value)>);

impl Fields {
    /// Removes a field with the first of these roles that occurs.
    fn take(&mut self, roles: &[Role]) -> Option<Value> {
        let index = roles.iter().find_map(|role| self.0.iter().position(|field| field.0 == *role))?;
        Some(self.0.remove(index).2)
    }

    /// Removes a boolean field.
    fn flag(&mut self, role: Role) -> Option<bool> {
        let index = self.0.iter().position(|field| field.0 == role && matches!(field.2, Value::Bool(_)))?;
        Some(self.0.remove(index).2 == Value::Bool(true))
    }
}

//! Runs of a hunt that run away or exceed a limit.

use std::borrow::Cow;

use shaketable_core::execution::repetition::Attempt;
use shaketable_core::execution::reproduce::from_seed;
use shaketable_core::input;
use shaketable_core::output::atomic_file::write_anew;
use shaketable_core::output::shell::quoted;
use shaketable_core::scenario::Expected;
use shaketable_core::scenario::render::render_planned;
use shaketable_sim::check::{Abort, Indecision, Verdict};
use shaketable_text::{Notice, Side, command};

use super::Hunt;
use super::prepared::PreparedRun;

impl Hunt<'_> {
    /// Ends the hunt after an unexpected runaway run, because each takes seconds. Adds a replay
    /// command to the report of a run that exceeded a limit. The run must be counted already.
    pub(super) fn note_limits(&mut self, one: &PreparedRun<'_>, attempt: &Attempt) {
        let is_expected = matches!(self.scenarios[one.lane].expect.verdict, Expected::Violation { .. });
        if attempt.is_runaway() && !is_expected && !self.ran_away {
            self.ran_away = true;
            self.troubles.push(format!("the hunt stopped early, after seed {} ran away", one.seed));
        }
        let Verdict::Inconclusive(Indecision { ref why, abort: Some(abort), .. }) = attempt.run.verdict else { return };
        let Some(Notice { seeds, .. }) = self.state.lanes[one.lane].inconclusive else { return };
        if abort.exceeds_limits() && (seeds == 1 || abort == Abort::OutOfMemory) {
            let notice = Notice {
                abort: Some(abort),
                reproduce: self.replay_command(one),
                ..Notice::new(seeds, one.seed.0, why)
            };
            self.state.lanes[one.lane].inconclusive = Some(notice);
        }
    }

    /// Returns the command that replays a run. A derived run needs a scenario file of its own.
    fn replay_command(&self, one: &PreparedRun<'_>) -> Option<String> {
        let scenario = &one.scenario;
        if matches!(scenario, Cow::Borrowed(_)) {
            return Some(from_seed(&scenario.path, scenario.strategy, Side::Own, one.seed.0));
        }
        let text = render_planned(&scenario.drawn(one.seed), scenario.bug, one.seed);
        let (path, _) =
            write_anew(&self.cases.folder.join("inconclusive"), &input::stem(&scenario.path), &text).ok()?;
        Some(command(&format!("replay {} --seed {}", quoted(&path), one.seed)))
    }
}

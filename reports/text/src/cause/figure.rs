//! The figure of a violation: the disputed data on all nodes, in a few frames. The terminal and the
//! page draw the same [`Figure`].

use serde::Serialize;
use shaketable_sim::base::sort::CompactSort;

use super::column::{Column, Content, Held, Transition};
use super::contents::cut;
use super::durability::is_durable;
use super::frames::{self, Episode, Importance};
use super::names::{MAX_VERSION, letter};
use super::narration;
use super::track::{Track, title};
use super::{Failure, Lifeline, lanes, rounded};
use crate::recording::{LaneAt, LaneKind, Place};

const MAX_NODES: usize = 9;

/// The entries that are shown before and after a disputed one.
const NEIGHBOURS: u64 = 1;

/// The most characters of a value in the legend.
const MAX_VALUE: usize = 70;

#[derive(Serialize, Clone)]
#[serde(rename_all = "camelCase")]
pub struct Figure {
    /// Whether the violation is known to be about this data.
    #[serde(skip)]
    pub(crate) is_disputed: bool,
    /// Whether a copy of each node was restarted to find its unsynced cells.
    pub(crate) is_inspected: bool,
    /// One for each node.
    #[serde(skip)]
    pub(crate) lanes: Vec<LaneAt>,
    /// The subject, and which nodes hold which value in the last frame.
    pub(crate) title: String,
    /// The word for the columns: `index`, `k1`.
    pub(crate) axis: String,
    pub(crate) columns: Vec<Heading>,
    /// The heading of the nodes' epochs, if the protocol has leaders.
    pub(crate) epoch_name: Option<String>,
    pub(crate) nodes: Vec<String>,
    pub(crate) omitted_nodes: usize,
    /// Never empty.
    pub(crate) frames: Vec<Frame>,
    /// Symbols with their meanings.
    pub(crate) legend: Vec<(String, String)>,
}

#[derive(Serialize, Clone)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Heading {
    /// With its log or table: `index 2`, `key k1`.
    #[serde(skip)]
    pub(crate) name: String,
    pub(crate) text: String,
    pub(crate) is_subject: bool,
}

#[derive(Serialize, Clone)]
pub(crate) struct Frame {
    /// The events whose changes its sentence describes.
    #[serde(skip)]
    pub(crate) changes: Vec<Place>,
    /// The events after which the cluster looks like this. The last is `event`.
    #[serde(skip)]
    pub(crate) ends: Vec<Place>,
    #[serde(skip)]
    importance: Importance,
    pub(crate) event: u32,
    pub(crate) time: String,
    pub(crate) sentence: String,
    /// One for each node.
    pub(crate) rows: Vec<FrameRow>,
}

#[derive(Serialize, Clone)]
pub(crate) struct FrameRow {
    /// One for each column.
    pub(crate) cells: Vec<Option<FigureCell>>,
    pub(crate) epoch: String,
    /// `down`, `paused` or the role. Empty for a follower or a peer.
    pub(crate) status: String,
}

#[derive(Serialize, Clone, Default)]
#[serde(rename_all = "camelCase")]
pub(crate) struct FigureCell {
    pub(crate) text: String,
    /// Selects the colour. A snapshot and a counter have none.
    pub(crate) colour: Option<u64>,
    pub(crate) is_committed: bool,
    pub(crate) is_unsynced: bool,
    /// Whether it differs from the previous frame.
    pub(crate) is_changed: bool,
}

impl Frame {
    /// Returns whether another frame shows the same cells and states.
    fn looks_like(&self, other: &Frame) -> bool {
        let look = |row: &FrameRow| {
            let cell = |cell: &FigureCell| (cell.text.clone(), cell.is_committed, cell.is_unsynced);
            (Vec::from_iter(row.cells.iter().map(|it| it.as_ref().map(cell))), row.epoch.clone(), row.status.clone())
        };
        self.rows.iter().map(look).eq(other.rows.iter().map(look))
    }
}

impl Figure {
    /// Returns the figure without the nodes that hold nothing of its subject, and are not `active`.
    /// A lack of progress has no subject, and a node without any step may be its cause.
    pub(crate) fn without_bystanders(&self, is_active: &dyn Fn(LaneAt) -> bool) -> Figure {
        let holds =
            |row: &FrameRow| row.cells.iter().zip(&self.columns).any(|(cell, it)| it.is_subject && cell.is_some());
        let mut figure = self.clone();
        let has_subject = self.columns.iter().any(|column| column.is_subject);
        for index in (0..self.lanes.len()).rev().filter(|_| has_subject) {
            if !is_active(self.lanes[index]) && !self.frames.iter().any(|frame| holds(&frame.rows[index])) {
                figure.lanes.remove(index);
                figure.nodes.remove(index);
                figure.frames.iter_mut().for_each(|frame| drop(frame.rows.remove(index)));
                figure.omitted_nodes += 1;
            }
        }
        figure
    }

    /// Removes a frame before the last one, if there is any: one that repeats the subject of its
    /// successor, or else the least important.
    pub(crate) fn remove_a_frame(&mut self) -> bool {
        let subject = |frame: &Frame| {
            let cells = frame.rows.iter().flat_map(|row| row.cells.iter().zip(&self.columns));
            Vec::from_iter(
                cells.filter(|(_, it)| it.is_subject).map(|(cell, _)| cell.as_ref().map(|it| it.text.clone())),
            )
        };
        let worth = |pair: &[Frame]| (subject(&pair[0]) != subject(&pair[1]), pair[0].importance);
        let least = self.frames.windows(2).map(worth).zip(0..).min();
        least.map(|(_, index)| self.frames.remove(index)).is_some()
    }
}

/// The text of a cell that a snapshot has replaced.
pub(crate) const SNAPSHOT: &str = "▪";

const PROPOSED: &str = "?";

pub(super) fn figure(failure: &Failure<'_>) -> Option<Figure> {
    let is_stall = failure.stall.is_some();
    let (episodes, subject) = match (&failure.dispute, &failure.stall) {
        (Some(dispute), _) => (frames::of_dispute(failure, dispute), dispute.columns.clone()),
        // The counters of a ring say nothing about its keys.
        (_, Some(stall)) if failure.data.rings.is_empty() => (frames::of_stall(failure, stall), stall.columns(failure)),
        _ => return None,
    };
    let (end, first) = (episodes.last()?.end, *subject.first()?);
    let tracks = tracks(failure, &subject, &episodes);
    let (nodes, omitted_nodes) = nodes(failure, &tracks, end);
    let mut painter = Painter { failure, tracks: &tracks, legend: Vec::new(), letters: Vec::new() };
    for value in &failure.names.0 {
        painter.letter(value);
    }
    let mut frames: Vec<Frame> = Vec::new();
    for (index, episode) in episodes.iter().enumerate() {
        let previous = index.checked_sub(1).map(|previous| episodes[previous].end);
        let rows = nodes.iter().map(|lane| painter.row(*lane, episode.end, previous)).collect();
        let time = rounded(failure.recording.event(episode.end).at);
        let (sentence, changes) = (episode.sentence(failure), episode.changes().collect());
        let (event, ends, importance) = (episode.end.0, vec![episode.end], episode.importance());
        let frame = Frame { event, ends, importance, time, sentence, changes, rows };
        match frames.last_mut().filter(|last| last.looks_like(&frame)) {
            Some(last) => {
                last.sentence += &format!(" {}", frame.sentence);
                last.changes.extend(frame.changes);
                last.ends.extend(frame.ends);
                (last.event, last.time, last.importance) = (event, frame.time, importance.max(last.importance));
            }
            None => frames.push(frame),
        }
    }
    let has_leaders =
        nodes.iter().any(|lane| matches!(failure.state(*lane, "role", end), Some("leader" | "candidate" | "follower")));
    let word = |name| failure.data.words.word(name).to_owned();
    let has_one_log = subject.windows(2).all(|pair| match pair {
        [Column::Index { log: one, .. }, Column::Index { log: other, .. }] => one == other,
        _ => true,
    });
    let heading = |track: &Track<'_>| Heading {
        name: match track.column {
            Column::Row { table, key } => format!("{} {}", word(table), word(key)),
            column => column.name(failure),
        },
        text: match track.column {
            Column::Index { index, .. } if !is_stall && has_one_log => index.to_string(),
            Column::Row { table, .. } => word(table),
            Column::Commit(_) if !failure.has_several_logs => "commit".to_owned(),
            Column::Last(_) if !failure.has_several_logs => "last".to_owned(),
            column => column.name(failure),
        },
        is_subject: track.is_subject && !is_stall,
    };
    Some(Figure {
        is_disputed: failure.dispute.as_ref().is_some_and(|dispute| !dispute.is_guess),
        is_inspected: frames.iter().all(|it| {
            nodes.iter().all(|lane| failure.recording.code.disk(Place(it.event), failure.name(*lane)).is_some())
        }),
        lanes: nodes.clone(),
        title: match failure.stall.as_ref().map(|stall| stall.node) {
            Some(Some(node)) => format!("The progress of {}, and of the other nodes", failure.name(node)),
            Some(None) => "The progress of each node".to_owned(),
            None => title(failure, &tracks, end),
        },
        axis: match first {
            Column::Index { log: name, .. } | Column::Row { key: name, .. } if has_one_log => word(name),
            _ => String::new(),
        },
        columns: tracks.iter().map(heading).collect(),
        epoch_name: (has_leaders && !failure.has_several_logs).then(|| failure.recording.epoch_name().to_owned()),
        nodes: nodes.iter().map(|lane| failure.name(*lane).to_owned()).collect(),
        omitted_nodes,
        frames,
        legend: painter.legend,
    })
    .filter(|figure| !figure.nodes.is_empty() && !figure.columns.is_empty())
}

/// Returns the subject's columns, and the neighbouring entries of a log whose cells are narrow.
fn tracks<'a>(failure: &Failure<'a>, subject: &[Column], episodes: &[Episode<'_>]) -> Vec<Track<'a>> {
    let end = episodes.last().map_or(failure.shown, |last| last.end);
    let track = |column: Column| Track {
        column,
        is_subject: subject.contains(&column),
        transitions: column.transitions(failure, end),
    };
    let mut tracks: Vec<Track<'a>> = subject.iter().copied().map(track).collect();
    let has_version = |it: &Transition<'_>| it.after.content().is_some_and(|content| content.version.is_some());
    if let [Column::Index { log, index }] = *subject
        && !tracks[0].transitions.iter().any(has_version)
    {
        let indexes = index.saturating_sub(NEIGHBOURS).max(1)..=index.saturating_add(NEIGHBOURS);
        tracks.extend(indexes.filter(|other| *other != index).map(|index| track(Column::Index { log, index })));
    }
    let is_index = |track: &Track<'_>| matches!(track.column, Column::Index { .. });
    let is_shown = |track: &Track<'_>| {
        let holds = |it: &Transition<'_>| episodes.iter().any(|frame| track.held(it.lane, frame.end) != Held::Nothing);
        let mut lanes = track.transitions.clone();
        lanes.compact_sort_by_key(|it| it.lane);
        lanes.dedup_by_key(|it| it.lane);
        lanes.iter().any(holds) || track.column == subject[0] || track.is_subject && is_index(track)
    };
    tracks.retain(is_shown);
    tracks.compact_sort_by_key(|track| if let Column::Index { index, .. } = track.column { index } else { 0 });
    tracks
}

/// Returns the nodes to show, and the number of the others. Those that act come first, and then
/// those that hold the subject.
fn nodes(failure: &Failure<'_>, tracks: &[Track<'_>], end: Place) -> (Vec<LaneAt>, usize) {
    let recording = failure.recording;
    let mut has_data = vec![false; recording.lanes.len()];
    failure.data.edits.iter().for_each(|(event, _)| has_data[failure.lane(*event).0 as usize] = true);
    let is_shown = |lane: &LaneAt| has_data[lane.0 as usize] && recording.lane(*lane).kind == LaneKind::Node;
    let mut nodes: Vec<LaneAt> = (0..recording.lanes.len() as u32).map(LaneAt).filter(is_shown).collect();
    let named = failure.violation.against.iter().copied().chain([failure.shown, end]);
    let actors = named.flat_map(|place| [Some(failure.lane(place)), recording.event(place).from]);
    let actors = Vec::from_iter(actors.chain(failure.stall.iter().map(|stall| stall.node)).flatten());
    let subject = || tracks.iter().filter(|track| track.is_subject && !matches!(track.column, Column::Ring(_)));
    let last_change = |lane: LaneAt| subject().filter_map(|track| Some(track.until(lane, end).next()?.event)).max();
    nodes.compact_sort_by_key(|lane| std::cmp::Reverse((actors.contains(lane), last_change(*lane))));
    let omitted = nodes.len().saturating_sub(MAX_NODES);
    nodes.truncate(MAX_NODES);
    nodes.compact_sort();
    (nodes, omitted)
}

/// Turns values into cells, and collects the legend.
struct Painter<'f, 'a> {
    failure: &'f Failure<'a>,
    tracks: &'f [Track<'a>],
    legend: Vec<(String, String)>,
    /// The meaning of each letter, from `A`.
    letters: Vec<String>,
}

impl<'a> Painter<'_, 'a> {
    fn row(&mut self, lane: LaneAt, event: Place, previous: Option<Place>) -> FrameRow {
        let (failure, tracks) = (self.failure, self.tracks);
        let state = |field| failure.state(lane, field, event).unwrap_or_default();
        let status = match (lanes::lifeline(failure, lane, event), state("role")) {
            (Lifeline::Down, _) => "down",
            (Lifeline::Paused, _) => "paused",
            (_, "follower" | "peer") => "",
            _ if failure.has_several_logs => "",
            (_, role) => role,
        };
        let cell = |track: &Track<'a>| {
            let held = track.held(lane, event);
            let is_changed = previous.is_some_and(|previous| track.held(lane, previous) != held);
            let Some(content) = held.content() else {
                let snapshot = FigureCell { text: SNAPSHOT.to_owned(), is_changed, ..FigureCell::default() };
                return (held == Held::Snapshot).then_some(snapshot);
            };
            let stored = track.until(lane, event).find(|it| it.changes_value());
            let (mut text, colour) = self.text(track, content);
            if held.is_proposed() {
                text += PROPOSED;
                self.explain(PROPOSED.to_owned(), "proposed, and not yet stored".to_owned());
            }
            let is_counter = matches!(track.column, Column::Commit(_) | Column::Last(_));
            let is_unsynced =
                !is_counter && !held.is_proposed() && stored.is_some_and(|it| !is_durable(failure, it, event));
            let colour = (!is_counter).then_some(colour);
            Some(FigureCell { text, colour, is_committed: held.is_committed(), is_unsynced, is_changed })
        };
        FrameRow {
            cells: tracks.iter().map(cell).collect(),
            epoch: state("epoch").to_owned(),
            status: status.to_owned(),
        }
    }

    fn explain(&mut self, symbol: String, meaning: String) {
        let order = |symbol: &String| (symbol.len(), !symbol.starts_with(char::is_alphabetic), symbol.clone());
        if let Err(index) = self.legend.binary_search_by_key(&order(&symbol), |(known, _)| order(known)) {
            self.legend.insert(index, (symbol, meaning));
        }
    }

    /// Returns the text of a cell, and its colour.
    fn text(&mut self, track: &Track<'_>, content: Content<'_>) -> (String, u64) {
        let Content { epoch, version, value } = content;
        let label = version.map_or_else(|| epoch.to_string(), str::to_owned);
        if let Column::Ring(key) = track.column {
            let members = &self.failure.data.rings[epoch as usize].ring.members;
            let placement = format!("; {} on {value}", self.failure.data.words.word(key));
            let placement = if value.is_empty() { "" } else { &placement };
            self.explain(format!("ring {label}"), format!("{}{placement}", cut(members, MAX_VALUE)));
            return (label, epoch);
        }
        // In a correct log, the term identifies the entry.
        let is_namesake = |other: Content<'_>| other.epoch == epoch && other.value != value;
        let is_ambiguous = track.transitions.iter().filter_map(|it| it.after.content()).any(is_namesake);
        if value.is_empty() || version.is_none() && !is_ambiguous {
            return (label, epoch);
        }
        let versions = track.transitions.iter().rev().take(MAX_NODES).filter_map(|it| it.after.content()?.version);
        let is_short = versions.chain([&*label]).all(|version| version.chars().count() <= MAX_VERSION);
        let is_short = is_short || self.failure.names.name(value).is_some();
        let number = self.letter(&if is_short { value.to_owned() } else { narration::value(self.failure, content) });
        let letter = letter(number);
        (if is_short && !label.is_empty() { format!("{label}:{letter}") } else { letter }, number as u64 + 1)
    }

    /// Returns the index of the letter with this meaning, and adds a new one to the legend.
    fn letter(&mut self, meaning: &str) -> usize {
        self.letters.iter().position(|known| known == meaning).unwrap_or_else(|| {
            self.explain(letter(self.letters.len()), cut(meaning, MAX_VALUE));
            self.letters.push(meaning.to_owned());
            self.letters.len() - 1
        })
    }
}

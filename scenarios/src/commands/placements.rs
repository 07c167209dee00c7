//! `shaketable placements`: measures how evenly keys are placed on nodes, and how many move.

use std::io;
use std::sync::atomic::Ordering;

use clap::Args;
use shaketable_protocols::quorum_store::placement::survey::{self, Moved};
use shaketable_reports::{Balance, Exit, Survey, survey_json, survey_markdown};

use crate::cli::Format;
use crate::cli::number::number_in;
use crate::guard::interrupt;
use crate::output::report_file::Report;
use crate::output::terminal::{print, tell};

#[derive(Args, Debug)]
pub(crate) struct Placements {
    /// Cluster sizes to measure, separated by commas
    #[arg(long, value_delimiter = ',', default_value = "10,30,100,300,1000", value_parser = number_in::<u16>(1..=10_000), value_name = "N,…")]
    pub(crate) nodes: Vec<u16>,

    /// Number of keys to place
    ///
    /// With few keys, sampling noise dominates the measured balance.
    #[arg(long, default_value_t = 100_000, value_parser = number_in::<u64>(1..=10_000_000), value_name = "N")]
    pub(crate) keys: u64,

    /// Output format: a Markdown table, or one JSON object
    #[arg(long, value_enum, default_value_t = Format::Human, env = "SHAKETABLE_FORMAT")]
    pub(crate) format: Format,

    #[command(flatten)]
    pub(crate) report: Report,
}

/// Measures every placement for the numbers of nodes in `args`, and prints the table. An interrupt
/// keeps what is done.
///
/// # Errors
/// If it cannot be printed.
pub(super) fn placements(args: &Placements) -> io::Result<Exit> {
    let stop = interrupt::handle();
    let mut survey = Survey {
        keys: args.keys,
        virtual_nodes: survey::VIRTUAL_NODES,
        slack: survey::SLACK.parts(),
        rows: Vec::new(),
    };
    if !args.report.can_be_written() {
        return Ok(Exit::Usage);
    }
    let going = || !stop.load(Ordering::Relaxed);
    for &nodes in args.nodes.iter().take_while(|_| going()) {
        survey.rows.extend(survey::survey(nodes as usize, args.keys).into_iter().map(balance));
    }
    let written = args.report.write(|| survey.document());
    print(&match args.format {
        Format::Human => survey_markdown(&survey),
        Format::Json => format!("{:#}\n", survey_json(&survey)),
    })?;
    let exit = if going() { Exit::Pass } else { Exit::Interrupted };
    if exit == Exit::Interrupted {
        tell("interrupted: the results are incomplete\n");
    }
    Ok(if written { exit } else { exit.or(Exit::Usage) })
}

fn balance(row: survey::Row) -> Balance {
    let moved = |Moved { moved, least }| (moved, least);
    Balance {
        placement: row.placement.to_owned(),
        nodes: row.nodes,
        fullest: row.fullest,
        emptiest: row.emptiest,
        join: moved(row.join),
        last_leaves: moved(row.last_leaves),
        first_leaves: moved(row.first_leaves),
    }
}

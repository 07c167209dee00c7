//! The options that select a shard.

use std::env;
use std::num::NonZeroU32;

use clap::Args;
use shaketable_core::sweep::shard::Shard;

use super::number::{number, number_in};

/// Selects one shard of a sweep or a hunt. By default, all of it runs.
#[derive(Args, Debug)]
#[command(next_help_heading = "Shards")]
pub struct Part {
    /// Run only one part of the seeds, such as `3/16`, and save its results for `shaketable merge`
    ///
    /// A shard exits with 1 if one of its runs fails, and still saves its results. Only `merge`
    /// gives the result of all shards together.
    #[arg(long, conflicts_with_all = ["shard_index", "shard_count"], value_name = "I/N")]
    pub(crate) shard: Option<Shard>,

    /// Read the shard's index from this environment variable, such as `JOB_COMPLETION_INDEX`
    ///
    /// Use this option with a batch system that numbers its tasks.
    #[arg(long, requires = "shard_count", value_name = "VAR")]
    pub(crate) shard_index: Option<String>,

    /// With `--shard-index`, divide the seeds into this many shards, such as `16`
    ///
    /// Write a fixed number, because a batch system may report a different count to a resubmitted
    /// task.
    #[arg(long, requires = "shard_index", value_parser = number::<NonZeroU32>, value_name = "N")]
    pub(crate) shard_count: Option<NonZeroU32>,

    /// With `--shard-index`, count the shards from this number
    #[arg(long, default_value_t = 0, value_parser = number_in::<u32>(0..=1), value_name = "0|1")]
    pub(crate) shard_base: u32,
}

impl Part {
    /// Returns the chosen shard, if there is one.
    ///
    /// # Errors
    /// If its index is unknown.
    pub(crate) fn chosen(&self) -> Result<Option<Shard>, String> {
        let (Some(variable), Some(count)) = (&self.shard_index, self.shard_count) else { return Ok(self.shard) };
        let index = index(variable, env::var(variable).ok().as_deref())?;
        let shard = Shard::new(index, self.shard_base, count);
        shard.map(Some).map_err(|wrong| format!("error: {variable} is {index}, but {wrong}\n"))
    }
}

fn index(variable: &str, value: Option<&str>) -> Result<u32, String> {
    let Some(value) = value else {
        let hint = match variable.parse::<u32>() {
            Ok(_) => ": pass the variable's name, without `$`",
            Err(_) => "",
        };
        return Err(format!("error: environment variable {variable} is not set or is not valid Unicode{hint}\n"));
    };
    value.trim().parse().map_err(|_| format!("error: {variable} is `{value}`, which is not a shard index\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_is_a_number_in_a_variable_that_is_named() {
        assert_eq!(index("TASK", Some("3")), Ok(3));
        assert_eq!(index("TASK", Some("3\n")), Ok(3));
        for value in ["", "-1", "3.0", "three", "4294967296"] {
            assert!(index("TASK", Some(value)).unwrap_err().contains("not a shard index"), "{value}");
        }
        assert!(index("TASK", None).unwrap_err().contains("variable TASK is not set"));
        assert!(index("3", None).unwrap_err().contains("without `$`"));
    }
}

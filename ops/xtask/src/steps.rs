//! A list of named steps with their durations: all are run, then one table tells.

use std::{
    fmt,
    time::{Duration, Instant},
};

use anyhow::bail;

use crate::children;

/// The error with which a step reports that this machine cannot run it. The step counts as skipped, not as failed.
#[derive(Debug)]
pub(crate) struct Skipped(pub(crate) &'static str);

impl fmt::Display for Skipped {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.0)
    }
}

impl std::error::Error for Skipped {}

/// The steps done so far.
pub(crate) struct Steps {
    title: &'static str,
    /// What has to hold after each step.
    check: fn() -> anyhow::Result<()>,
    done: Vec<Step>,
}

struct Step {
    name: String,
    took: Duration,
    outcome: Outcome,
}

enum Outcome {
    Well,
    Failed(String),
    /// This machine lacks something; the run is no failure.
    Skipped(String),
}

impl Steps {
    /// No step yet.
    pub(crate) fn new(title: &'static str) -> Self {
        Self {
            title,
            check: children::none_left_behind,
            done: Vec::new(),
        }
    }

    /// Runs one step; a failure is noted, and the next step runs all the same. True when it went well.
    pub(crate) fn run(&mut self, name: &str, step: impl FnOnce() -> anyhow::Result<()>) -> bool {
        eprintln!("\n=== {}: {name}", self.title);
        let started = Instant::now();
        let result = step().and_then(|()| (self.check)());
        let is_success = result.is_ok();
        let outcome = match result {
            Ok(()) => Outcome::Well,
            Err(error) if error.is::<Skipped>() => Outcome::Skipped(error.to_string()),
            Err(error) => {
                eprintln!("FAILED {name}: {error:#}");
                Outcome::Failed(format!("{error:#}"))
            }
        };
        self.note(name, started.elapsed(), outcome);
        is_success
    }

    /// Notes a step that cannot run because an earlier one failed.
    pub(crate) fn blocked(&mut self, name: &str, because: &str) {
        let outcome = Outcome::Failed(format!("not run: {because}"));
        self.note(name, Duration::ZERO, outcome);
    }

    /// Returns the number of skipped steps.
    pub(crate) fn skipped(&self) -> usize {
        let is_skipped = |step: &&Step| matches!(step.outcome, Outcome::Skipped(_));
        self.done.iter().filter(is_skipped).count()
    }

    fn note(&mut self, name: &str, took: Duration, outcome: Outcome) {
        self.done.push(Step {
            name: name.to_owned(),
            took,
            outcome,
        });
    }

    /// Prints the table; an error when any step failed.
    pub(crate) fn finish(self) -> anyhow::Result<()> {
        println!("\n{self}");
        let failed = self
            .done
            .iter()
            .filter(|step| matches!(step.outcome, Outcome::Failed(_)))
            .count();
        if failed > 0 {
            bail!("{failed} of {} steps failed", self.done.len());
        }
        Ok(())
    }
}

impl fmt::Display for Steps {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self
            .done
            .iter()
            .map(|step| step.name.len())
            .max()
            .unwrap_or(0);
        for step in &self.done {
            let (word, reason) = match &step.outcome {
                Outcome::Well => ("ok", None),
                Outcome::Failed(reason) => ("FAILED", Some(reason)),
                Outcome::Skipped(reason) => ("SKIPPED", Some(reason)),
            };
            let seconds = step.took.as_secs_f64();
            writeln!(formatter, "{:width$}  {word:7} {seconds:8.1} s", step.name)?;
            if let Some(reason) = reason {
                writeln!(formatter, "{:width$}  {reason}", "")?;
            }
        }
        let total: Duration = self.done.iter().map(|step| step.took).sum();
        write!(
            formatter,
            "{:width$}          {:8.1} s",
            "total",
            total.as_secs_f64()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_failed_step_fails_the_run_and_later_steps_still_run() {
        // The processes of this one are those of other tests.
        let mut steps = Steps {
            check: || Ok(()),
            ..Steps::new("test")
        };
        assert!(!steps.run("first", || bail!("broken")));
        assert!(steps.run("second", || Ok(())));
        assert!(!steps.run("third", || bail!(Skipped("a tool is missing"))));
        assert_eq!(steps.skipped(), 1);
        let table = steps.to_string();
        assert!(table.contains("first   FAILED"), "{table}");
        assert!(table.contains("second  ok"), "{table}");
        assert!(table.contains("third   SKIPPED"), "{table}");
        let error = steps.finish().expect_err("a step failed");
        assert_eq!(error.to_string(), "1 of 3 steps failed");
    }
}

//! What can be asked of a node, and of which one.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use futures::future::LocalBoxFuture;

use super::{
    alert, archive, audit, backup,
    client::{Client, LocalNode, server_address},
    dashboard, erase, event, export, forecast, goal, import, key,
    output::Output,
    query, record, reprocess, ring, site, status, subscribe, token,
};
use crate::exit::ExitError;

/// A command that talks to a server.
#[derive(Subcommand)]
pub enum Command {
    /// Add, list, show, configure, rename, pause and delete sites.
    Site(Remote<site::Arguments>),
    /// Add, list and remove goals.
    Goal(Remote<goal::Arguments>),
    /// Add, list and remove segments: filters that a site keeps under a name.
    Segment(Remote<record::Arguments<record::Segment>>),
    /// Add, list and remove annotations: what happened at a site, and when.
    Annotation(Remote<record::Arguments<record::Annotation>>),
    /// Add, list and remove links that show a site's page to others.
    Link(Remote<record::Arguments<record::Link>>),
    /// Add, list, mute and remove alerts for drops, spikes and silence.
    Alert(Remote<alert::Arguments<alert::Alert>>),
    /// Add, list, mute and remove reports that are mailed each week or month.
    #[command(name = "email-report", alias = "report")]
    Report(Remote<alert::Arguments<alert::Report>>),
    /// Add, list and revoke keys.
    Key(Remote<key::Arguments>),
    /// Print a link that opens the dashboard signed in, once and within five minutes.
    Dashboard(Remote<dashboard::Arguments>),
    /// Import history.
    Import(Remote<import::Arguments>),
    /// Print the events of a site as a table for spreadsheets, or as lines of JSON.
    Export(Remote<export::Arguments>),
    /// Ask for a report.
    Query(Remote<query::Arguments>),
    /// Tell what was and is to be expected of a metric, and what was odd.
    Forecast(Remote<forecast::Arguments>),
    /// Tell what became of one event.
    Event(Remote<event::Arguments>),
    /// Show the health of the ring and the state of one node.
    Status(Remote<status::Arguments>),
    /// Make tokens for new nodes.
    Token(Remote<token::Arguments>),
    /// Move leaders and replicas away from a node, so that it can be stopped.
    Drain(Remote<ring::Drain>),
    /// Let a node that was drained take groups again.
    Activate(Remote<ring::Activate>),
    /// Take a node out of the ring for good.
    Remove(Remote<ring::Remove>),
    /// Show where groups would move.
    Rebalance(Remote<ring::Rebalance>),
    /// Set how many replicas a group has at most.
    Replicas(Remote<ring::Replicas>),
    /// List, verify and seal objects of the archive.
    Archive(Remote<archive::Arguments>),
    /// Back up the whole ring while it serves; list, verify and delete backups.
    Backup(Remote<backup::Arguments>),
    /// Follow events as they are counted; prints lines of JSON.
    // Help lists commands of one number by name; `ringtail restore` stands between these two.
    #[command(display_order = 23)]
    Subscribe(Remote<subscribe::Arguments>),
    /// Derive a site's history anew under other rules.
    Reprocess(Remote<reprocess::Arguments>),
    /// Erase a visitor or a user from a site, its past, and every disk of the ring.
    Erase(Remote<erase::Arguments>),
    /// Tell who changed what, when and why.
    Audit(Remote<audit::Arguments>),
}

/// What one command is told, and which server does it.
#[derive(Args)]
pub struct Remote<A: Args> {
    #[command(flatten)]
    server: ServerArguments,
    #[command(flatten)]
    arguments: A,
}

/// Which server, and with which right.
#[derive(Args)]
pub(super) struct ServerArguments {
    /// Address of the server, for example `https://stats.example.org` or `127.0.0.1:8080`.
    #[arg(long, global = true, value_name = "URL", value_parser = server_address)]
    pub(super) server: Option<String>,
    /// Authorities (PEM) whose certificates are trusted beside those that the system trusts.
    #[arg(long, global = true, value_name = "FILE")]
    pub(super) ca: Option<PathBuf>,
    /// Key, or the admin token.
    #[arg(
        long = "key",
        alias = "token",
        value_name = "KEY",
        global = true,
        env = "RINGTAIL_TOKEN",
        hide_env_values = true
    )]
    pub(super) token: Option<String>,
    /// Data directory of a node on this machine: finds its address and its admin token [env: RINGTAIL_DATA_DIRECTORY].
    #[arg(long, global = true, value_name = "DIR")]
    pub(super) data_dir: Option<PathBuf>,
    /// Print JSON.
    #[arg(long, global = true)]
    json: bool,
}

impl Command {
    /// Asks the server, and prints what it says.
    ///
    /// # Errors
    /// When it is not reached, refuses, or fails; each with the exit code of its kind.
    pub fn run(self, local: &LocalNode) -> Result<(), ExitError> {
        match self {
            Self::Site(command) => command.run(local, site::run),
            Self::Goal(command) => command.run(local, goal::run),
            Self::Segment(command) => command.run(local, record::run::<record::Segment>),
            Self::Annotation(command) => command.run(local, record::run::<record::Annotation>),
            Self::Link(command) => command.run(local, record::run::<record::Link>),
            Self::Alert(command) => command.run(local, alert::run::<alert::Alert>),
            Self::Report(command) => command.run(local, alert::run::<alert::Report>),
            Self::Key(command) => command.run(local, key::run),
            Self::Dashboard(command) => command.run(local, dashboard::run),
            Self::Import(command) => command.run(local, import::run),
            Self::Export(command) => command.run(local, export::run),
            Self::Query(command) => command.run(local, query::run),
            Self::Forecast(command) => command.run(local, forecast::run),
            Self::Event(command) => command.run(local, event::run),
            Self::Status(command) => command.run(local, status::run),
            Self::Token(command) => command.run(local, token::run),
            Self::Drain(command) => command.run(local, ring::drain),
            Self::Activate(command) => command.run(local, ring::activate),
            Self::Remove(command) => command.run(local, ring::remove),
            Self::Rebalance(command) => command.run(local, ring::rebalance),
            Self::Replicas(command) => command.run(local, ring::replicas),
            Self::Archive(command) => command.run(local, archive::run),
            Self::Backup(command) => command.run(local, backup::run),
            Self::Subscribe(command) => command.run(local, subscribe::run),
            Self::Reprocess(command) => command.run(local, reprocess::run),
            Self::Erase(command) => command.run(local, erase::run),
            Self::Audit(command) => command.run(local, audit::run),
        }
    }
}

impl<A: Args> Remote<A> {
    fn run(
        self,
        local: &LocalNode,
        command: impl AsyncFnOnce(A, &Client, Output) -> Result<(), ExitError>,
    ) -> Result<(), ExitError> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(ExitError::failure)?;
        let client = Client::connect(&self.server, local)?;
        let output = Output {
            is_json: self.server.json,
        };
        // Boxed, so that the runtime is compiled once and not for each command.
        let running: LocalBoxFuture<'_, _> = Box::pin(command(self.arguments, &client, output));
        runtime.block_on(running)
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory as _, Parser};

    use super::*;

    #[derive(Parser)]
    struct TestCommandLine {
        #[command(subcommand)]
        command: Command,
    }

    fn parse(line: &str) -> Command {
        TestCommandLine::try_parse_from(line.split(' '))
            .unwrap()
            .command
    }

    #[test]
    fn help_shows_key_and_token_still_works() {
        for flag in ["--key", "--token"] {
            let Command::Site(site) = parse(&format!("ringtail site list {flag} secret")) else {
                panic!("{flag} changed the command");
            };
            assert_eq!(site.server.token.as_deref(), Some("secret"));
        }
        let mut command = TestCommandLine::command();
        let help = command
            .find_subcommand_mut("site")
            .unwrap()
            .render_help()
            .to_string();
        assert!(
            help.contains("--key <KEY>") && !help.contains("--token"),
            "{help}"
        );
    }

    #[test]
    fn help_shows_email_report_and_report_still_works() {
        for name in ["email-report", "report"] {
            let command = parse(&format!("ringtail {name} list --site example.org"));
            assert!(matches!(command, Command::Report(_)), "{name}");
        }
        let help = TestCommandLine::command().render_help().to_string();
        assert!(
            help.contains("\n  email-report ") && !help.contains("\n  report "),
            "{help}"
        );
    }
}

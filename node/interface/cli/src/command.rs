//! The commands that call a node, and the options that select the node.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use futures::future::LocalBoxFuture;

use super::{
    alert,
    analysis::{
        commands::{self as analyses, AnalysisArguments},
        funnel,
    },
    archive, audit, authority, backup,
    client::{Client, LocalNode, server_address},
    dashboard, erase, event, export, forecast, goal, import, key, member,
    output::Output,
    partitions, probe, query, quota, rates, record, reprocess, ring, site, source, status,
    subscribe, token, user, verify,
};
use crate::exit::ExitError;

/// A command that talks to a server.
#[derive(Subcommand)]
pub enum ClientCommand {
    /// Add, list, show, configure, rename, pause, delete and restore sites.
    Site(RemoteArguments<site::SiteArguments>),
    /// Add, list and remove goals.
    Goal(RemoteArguments<goal::GoalArguments>),
    /// Add, list and remove segments (named filters of a site).
    Segment(RemoteArguments<record::RecordArguments<record::SegmentArguments>>),
    /// Add, list and remove annotations (dated notes on a site).
    Annotation(RemoteArguments<record::RecordArguments<record::AnnotationArguments>>),
    /// Add, list and remove links that share a site's dashboard.
    Link(RemoteArguments<record::RecordArguments<record::LinkArguments>>),
    /// Add, list, mute and remove alerts for drops, spikes and silence.
    Alert(RemoteArguments<alert::AlertCommandArguments>),
    /// Add, list, mute and remove weekly or monthly email reports.
    #[command(name = "email-report", alias = "report")]
    Report(RemoteArguments<alert::NotifierArguments<alert::EmailReportArguments>>),
    /// Add, list and revoke keys.
    Key(RemoteArguments<key::KeyArguments>),
    /// Let the SDKs of Google Analytics, Segment, PostHog and others send to a site.
    Source(RemoteArguments<source::SourceArguments>),
    /// Print a sign-in link for the dashboard, valid once within five minutes.
    Dashboard(RemoteArguments<dashboard::DashboardArguments>),
    /// Import historical data.
    Import(RemoteArguments<import::ImportArguments>),
    /// Export the events of a site as CSV or JSON Lines.
    Export(RemoteArguments<export::ExportArguments>),
    /// Run a report query.
    Query(RemoteArguments<query::QueryArguments>),
    /// Run, suggest, save, list and remove funnels.
    Funnel(RemoteArguments<funnel::FunnelArguments>),
    /// Show the pages and events before and after a point.
    Journeys(RemoteArguments<AnalysisArguments<analyses::JourneysArguments>>),
    /// Show how many people return or buy again, by cohort.
    Retention(RemoteArguments<AnalysisArguments<analyses::RetentionArguments>>),
    /// Credit conversions and revenue to sources under four models.
    Attribution(RemoteArguments<AnalysisArguments<analyses::AttributionArguments>>),
    /// Explain the difference of a metric between two periods.
    Changes(RemoteArguments<AnalysisArguments<analyses::ChangesArguments>>),
    /// Show the metrics of several segments side by side.
    Compare(RemoteArguments<AnalysisArguments<analyses::CompareArguments>>),
    /// Compare the conversion rates of an A/B test.
    Experiment(RemoteArguments<AnalysisArguments<analyses::ExperimentArguments>>),
    /// List individual visits with their events.
    Visits(RemoteArguments<AnalysisArguments<analyses::VisitsArguments>>),
    /// Forecast a metric and list anomalies.
    Forecast(RemoteArguments<forecast::ForecastArguments>),
    /// Show whether an event was counted or dropped.
    Event(RemoteArguments<event::EventArguments>),
    /// Show the health of the ring and the state of one node.
    Status(RemoteArguments<status::StatusArguments>),
    /// Check the files of all nodes and compare the replicas.
    Verify(RemoteArguments<verify::VerifyArguments>),
    /// Send a test load while you inject faults, and check that no event is lost or doubled.
    Probe(RemoteArguments<probe::ProbeArguments>),
    /// Rotate the ring's certificate authority.
    Authority(RemoteArguments<authority::AuthorityArguments>),
    /// Create join tokens for new nodes.
    Token(RemoteArguments<token::TokenArguments>),
    /// Move leaders and replicas away from a node, so that it can be stopped.
    Drain(RemoteArguments<ring::DrainArguments>),
    /// Let a drained node host groups again.
    Activate(RemoteArguments<ring::ActivateArguments>),
    /// Remove a node from the ring permanently.
    Remove(RemoteArguments<ring::RemoveArguments>),
    /// Show which groups a rebalance would move.
    Rebalance(RemoteArguments<ring::RebalanceArguments>),
    /// Set the maximum number of replicas per group.
    Replicas(RemoteArguments<ring::ReplicasArguments>),
    /// Show or raise the number of partitions.
    Partitions(RemoteArguments<partitions::PartitionsArguments>),
    /// List, verify, repair and write archive objects.
    Archive(RemoteArguments<archive::ArchiveArguments>),
    /// Back up the running ring; list, verify and delete backups.
    Backup(RemoteArguments<backup::BackupArguments>),
    /// Stream events as JSON Lines as they are counted.
    // The help sorts commands with equal order by name; `ringtail restore` goes between these two.
    #[command(display_order = 31)]
    Subscribe(RemoteArguments<subscribe::SubscribeArguments>),
    /// Rebuild a site's history with different rules.
    Reprocess(RemoteArguments<reprocess::ReprocessArguments>),
    /// Erase a visitor or a user from a site, its archive and every disk of the ring.
    Erase(RemoteArguments<erase::EraseArguments>),
    /// Show the audit log of changes, with their author, time and reason.
    Audit(RemoteArguments<audit::AuditArguments>),
    /// Show and set the limits of sites, and suspend a site.
    Quota(RemoteArguments<quota::QuotaArguments>),
    /// Show the events of each site in a month.
    Usage(RemoteArguments<quota::UsageArguments>),
    /// Load and show the exchange rates of all sites.
    Rates(RemoteArguments<rates::RatesArguments>),
    /// Add, list, change and remove accounts.
    User(RemoteArguments<user::UserArguments>),
    /// Add, list and remove the members of a site or team.
    Member(RemoteArguments<member::MemberArguments>),
}

/// A command's own arguments together with the server options.
#[derive(Args)]
pub struct RemoteArguments<A: Args> {
    #[command(flatten)]
    server: ServerArguments,
    #[command(flatten)]
    arguments: A,
}

/// The server to call and the credentials to use.
#[derive(Args)]
pub(super) struct ServerArguments {
    /// Address of the server, for example `https://stats.example.org` or `127.0.0.1:8080`.
    #[arg(long, global = true, value_name = "URL", value_parser = server_address)]
    pub(super) server: Option<String>,
    /// A PEM file of certificate authorities to trust in addition to the system's.
    #[arg(long, global = true, value_name = "FILE")]
    pub(super) ca: Option<PathBuf>,
    /// An API key or the admin token.
    #[arg(
        long = "key",
        alias = "token",
        value_name = "KEY",
        global = true,
        env = "RINGTAIL_TOKEN",
        hide_env_values = true
    )]
    pub(super) token: Option<String>,
    /// The data directory of a node on this machine, from which its address and admin token are read [env:
    /// RINGTAIL_DATA_DIRECTORY].
    #[arg(long, global = true, value_name = "DIR")]
    pub(super) data_dir: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long, global = true)]
    json: bool,
}

impl ClientCommand {
    /// Calls the server and prints the result.
    ///
    /// # Errors
    ///
    /// Fails if the server is unreachable, rejects the request or fails. Each case has its own exit code.
    pub fn run(self, local: &LocalNode) -> Result<(), ExitError> {
        match self {
            Self::Site(command) => command.run(local, site::run),
            Self::Goal(command) => command.run(local, goal::run),
            Self::Segment(command) => command.run(local, record::run::<record::SegmentArguments>),
            Self::Annotation(command) => {
                command.run(local, record::run::<record::AnnotationArguments>)
            }
            Self::Link(command) => command.run(local, record::run::<record::LinkArguments>),
            Self::Alert(command) => command.run(local, alert::run_alert),
            Self::Report(command) => command.run(local, alert::run::<alert::EmailReportArguments>),
            Self::Key(command) => command.run(local, key::run),
            Self::Source(command) => command.run(local, source::run),
            Self::Dashboard(command) => command.run(local, dashboard::run),
            Self::Import(command) => command.run(local, import::run),
            Self::Export(command) => command.run(local, export::run),
            Self::Query(command) => command.run(local, query::run),
            Self::Funnel(command) => command.run(local, funnel::run),
            Self::Journeys(command) => command.run(local, analyses::run),
            Self::Retention(command) => command.run(local, analyses::run),
            Self::Attribution(command) => command.run(local, analyses::run),
            Self::Changes(command) => command.run(local, analyses::run),
            Self::Compare(command) => command.run(local, analyses::run),
            Self::Experiment(command) => command.run(local, analyses::run),
            Self::Visits(command) => command.run(local, analyses::run),
            Self::Forecast(command) => command.run(local, forecast::run),
            Self::Event(command) => command.run(local, event::run),
            Self::Status(command) => command.run(local, status::run),
            Self::Verify(command) => command.run(local, verify::run),
            Self::Probe(command) => command.run(local, probe::run),
            Self::Authority(command) => command.run(local, authority::run),
            Self::Token(command) => command.run(local, token::run),
            Self::Drain(command) => command.run(local, ring::drain),
            Self::Activate(command) => command.run(local, ring::activate),
            Self::Remove(command) => command.run(local, ring::remove),
            Self::Rebalance(command) => command.run(local, ring::rebalance),
            Self::Partitions(command) => command.run(local, partitions::run),
            Self::Replicas(command) => command.run(local, ring::replicas),
            Self::Archive(command) => command.run(local, archive::run),
            Self::Backup(command) => command.run(local, backup::run),
            Self::Subscribe(command) => command.run(local, subscribe::run),
            Self::Reprocess(command) => command.run(local, reprocess::run),
            Self::Erase(command) => command.run(local, erase::run),
            Self::Audit(command) => command.run(local, audit::run),
            Self::Quota(command) => command.run(local, quota::run),
            Self::Usage(command) => command.run(local, quota::usage),
            Self::Rates(command) => command.run(local, rates::run),
            Self::User(command) => command.run(local, user::run),
            Self::Member(command) => command.run(local, member::run),
        }
    }
}

impl<A: Args> RemoteArguments<A> {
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
        command: ClientCommand,
    }

    fn parse(line: &str) -> ClientCommand {
        TestCommandLine::try_parse_from(line.split(' '))
            .unwrap()
            .command
    }

    #[test]
    fn help_shows_key_and_token_still_works() {
        for flag in ["--key", "--token"] {
            let ClientCommand::Site(site) = parse(&format!("ringtail site list {flag} secret"))
            else {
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
            assert!(matches!(command, ClientCommand::Report(_)), "{name}");
        }
        let help = TestCommandLine::command().render_help().to_string();
        assert!(
            help.contains("\n  email-report ") && !help.contains("\n  report "),
            "{help}"
        );
    }
}

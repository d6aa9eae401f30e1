//! Command-line parsing and dispatch. Data goes to stdout and everything else to stderr.

mod config;
mod licences;
mod recover;
#[cfg(test)]
#[cfg(feature = "mirror")]
mod reference;
mod restore;
#[cfg(feature = "mirror")]
mod store;

use std::{net::SocketAddr, path::PathBuf, process::ExitCode};

use clap::{Args, Parser, Subcommand};
use ringtail_cli::{LocalNode, print_error};
use ringtail_membership::{
    JoinOptions,
    data_directory::{read_addresses, read_token},
};
use ringtail_metadata::FEATURE_LEVEL;

use crate::{
    config::{Config, ConfigFlags, ConfigLayers, data_directory, parse_listen_address},
    exit::{ExitError, ExitKind, exit_error},
};

const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    " (commit ",
    env!("BUILD_COMMIT"),
    ")"
);

/// Web and product analytics: one binary, identical nodes.
#[derive(Parser)]
#[command(name = "ringtail", version = VERSION, disable_help_subcommand = true)]
struct CommandLine {
    #[command(subcommand)]
    command: RootCommand,
}

/// The top-level commands. The help sorts them by display order, then by name.
#[derive(Subcommand)]
enum RootCommand {
    /// Run a node.
    Serve(ServeArguments),
    #[command(flatten)]
    Remote(ringtail_cli::ClientCommand),
    /// Create the first node of a new ring from a backup or the mirror; needs no running node.
    #[command(display_order = 31)]
    Restore(restore::RestoreArguments),
    /// Create the first node of a new ring from the surviving nodes, after a majority was lost for good.
    #[command(display_order = 31)]
    Recover(recover::RecoverArguments),
    /// Prepare ScyllaDB or Cassandra for mirroring checkpoints.
    #[cfg(feature = "mirror")]
    #[command(display_order = 32)]
    Store(store::StoreArguments),
    /// Print all settings with their meaning, effective value and origin.
    #[command(display_order = 1)]
    Config(config::ConfigArguments),
    /// Print the licences of Ringtail and of the third-party code and data in it.
    #[command(display_order = 90, alias = "licenses")]
    Licences,
}

const MORE_SETTINGS: &str = "\
Settings also come from a file and from the environment; flags win. `ringtail config` explains all of them and shows
which values are in force.";

#[derive(Args)]
#[command(after_help = MORE_SETTINGS)]
struct ServeArguments {
    #[command(flatten)]
    settings: SettingArguments,
    /// On the first start, join the ring of the node at this peer address.
    #[arg(long, value_name = "HOST:PORT", requires = "token")]
    join: Option<String>,
    /// Join token from `ringtail token create`.
    #[arg(
        long = "join-token",
        alias = "token",
        env = "RINGTAIL_JOIN_TOKEN",
        hide_env_values = true
    )]
    token: Option<String>,
    /// Start no node, and only report on `/health/ready` that the data directory is empty. Containers use this to agree
    /// that no ring exists yet.
    #[arg(long, conflicts_with = "join")]
    standby: bool,
}

/// The settings that can be given as flags.
#[derive(Args)]
struct SettingArguments {
    /// Configuration file (TOML).
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Directory for all of the node's data [default: ringtail-data] [env: RINGTAIL_DATA_DIRECTORY].
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// HTTP listen address; port 0 picks a free port [default: 127.0.0.1:8080] [env: RINGTAIL_HTTP_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = parse_listen_address)]
    http: Option<SocketAddr>,
    /// gRPC listen address; port 0 picks a free port [default: 127.0.0.1:7001] [env: RINGTAIL_GRPC_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = parse_listen_address)]
    grpc: Option<SocketAddr>,
    /// Postgres protocol listen address; port 0 picks a free port [default: 127.0.0.1:5432] [env:
    /// RINGTAIL_POSTGRES_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = parse_listen_address)]
    postgres: Option<SocketAddr>,
    /// Listen address for other nodes; port 0 picks a free port [default: 127.0.0.1:7000] [env: RINGTAIL_PEER_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = parse_listen_address)]
    peer: Option<SocketAddr>,
    /// Serve HTTPS for this DNS name, by default on port 443 with a certificate from Let's Encrypt, whose terms you
    /// accept by using it [env: RINGTAIL_DOMAIN].
    #[arg(long, value_name = "NAME")]
    domain: Option<String>,
    /// TLS certificate (PEM) for HTTP, gRPC and the Postgres protocol [env: RINGTAIL_TLS_CERTIFICATE_FILE].
    #[arg(long, value_name = "FILE")]
    tls_cert: Option<PathBuf>,
    /// Private key (PEM) of the TLS certificate [env: RINGTAIL_TLS_KEY_FILE].
    #[arg(long, value_name = "FILE")]
    tls_key: Option<PathBuf>,
    /// Failure zone of the node, such as a rack; replicas are spread across zones [env: RINGTAIL_ZONE].
    #[arg(long, value_name = "NAME")]
    zone: Option<String>,
}

/// Parses the process arguments and runs the command.
#[must_use]
pub fn run() -> ExitCode {
    let command_line = match CommandLine::try_parse() {
        Ok(command_line) => command_line,
        Err(error) => {
            let is_error = error.use_stderr();
            // If printing fails, there is no other way to report the error.
            let _ = error.print();
            return if is_error {
                ExitKind::Usage.into()
            } else {
                ExitCode::SUCCESS
            };
        }
    };
    match command_line.command.run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(&error);
            error.exit.into()
        }
    }
}

impl RootCommand {
    fn run(self) -> Result<(), ExitError> {
        match self {
            Self::Serve(arguments) => arguments.run(),
            Self::Remote(command) => command.run(&local_node()?),
            Self::Restore(arguments) => arguments.run(),
            Self::Recover(arguments) => arguments.run(),
            #[cfg(feature = "mirror")]
            Self::Store(arguments) => arguments.run(),
            Self::Config(arguments) => arguments.run(),
            Self::Licences => licences::run(),
        }
    }
}

/// Returns the location of the local node, which commands use when no node is specified.
fn local_node() -> Result<LocalNode, ExitError> {
    let configured_directory =
        data_directory().map_err(|error| ExitError::new(ExitKind::Usage, error))?;
    Ok(LocalNode {
        configured_directory,
        default_directory: Config::default().data_directory,
        address: |directory| {
            Ok(read_addresses(directory)
                .map_err(exit_error)?
                .map(|addresses| addresses.http))
        },
        token: |directory| {
            Ok(read_token(directory)
                .map_err(exit_error)?
                .map(|token| token.expose().to_owned()))
        },
    })
}

impl SettingArguments {
    fn layers(self) -> ConfigLayers {
        ConfigLayers {
            file: self.config,
            flags: ConfigFlags {
                data_directory: self.data_dir,
                http_address: self.http,
                grpc_address: self.grpc,
                postgres_address: self.postgres,
                peer_address: self.peer,
                domain: self.domain,
                tls_certificate_file: self.tls_cert,
                tls_key_file: self.tls_key,
                zone: self.zone,
            },
        }
    }
}

impl ServeArguments {
    fn run(self) -> Result<(), ExitError> {
        let layers = self.settings.layers();
        let loaded = layers.load()?;
        let config = &loaded.config;
        if self.standby {
            return crate::serve::stand_by(config);
        }
        let join = self
            .join
            .zip(self.token)
            .map(|(address, token)| JoinOptions {
                address,
                token,
                zone: config.zone.clone(),
                feature_level: FEATURE_LEVEL.min(config.feature_level_max),
            });
        crate::serve::serve(layers, loaded, join)
    }
}

#[cfg(test)]
mod tests {

    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn help_shows_the_actual_defaults() {
        let mut line = CommandLine::command();
        let serve = line.find_subcommand_mut("serve").unwrap();
        let help = serve.render_help().to_string();
        let config = Config::default();
        for default in [
            config.data_directory.display().to_string(),
            config.http_address.to_string(),
            config.grpc_address.to_string(),
            config.peer_address.to_string(),
        ] {
            assert!(help.contains(&format!("[default: {default}]")), "{help}");
        }
        assert!(help.contains("ringtail config"), "{help}");
    }

    #[test]
    fn help_shows_join_token_and_token_still_works() {
        for flag in ["--join-token", "--token"] {
            let line =
                CommandLine::try_parse_from(["ringtail", "serve", "--join", "a:1", flag, "secret"]);
            let RootCommand::Serve(serve) = line.unwrap().command else {
                panic!("{flag} changed the command");
            };
            assert_eq!(serve.token.as_deref(), Some("secret"));
        }
        let mut line = CommandLine::command();
        let help = line
            .find_subcommand_mut("serve")
            .unwrap()
            .render_help()
            .to_string();
        assert!(
            help.contains("--join-token") && !help.contains("--token"),
            "{help}"
        );
    }
}

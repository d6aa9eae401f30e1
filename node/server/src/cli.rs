//! The command line: what can be typed, and where it goes. Data on stdout, everything else on stderr.

mod config;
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
    config::{Config, Flags, Layers, data_directory, listen_address},
    exit::{ExitKind, ExitError, exit_error},
};

/// Web and product analytics: one binary, identical nodes.
#[derive(Parser)]
#[command(name = "ringtail", version, disable_help_subcommand = true)]
struct CommandLine {
    #[command(subcommand)]
    command: Command,
}

/// Help lists them by number, then by name.
#[derive(Subcommand)]
enum Command {
    /// Run a node.
    Serve(ServeArguments),
    #[command(flatten)]
    Remote(ringtail_cli::ClientCommand),
    /// Make the first node of a new ring from a backup or the mirror; no node is asked.
    #[command(display_order = 23)]
    Restore(restore::Arguments),
    /// Prepare ScyllaDB or Cassandra for the mirror of checkpoints.
    #[cfg(feature = "mirror")]
    #[command(display_order = 24)]
    Store(store::Arguments),
    /// Print all settings: what each means, its value in force, and where that comes from.
    #[command(display_order = 1)]
    Config(config::Arguments),
}

const MORE_SETTINGS: &str = "\
Settings also come from a file and from the environment; flags win. `ringtail config` explains all of them and shows
which values are in force.";

#[derive(Args)]
#[command(after_help = MORE_SETTINGS)]
struct ServeArguments {
    #[command(flatten)]
    settings: SettingArguments,
    /// Join the ring of the node at this peer address, the first time.
    #[arg(long, value_name = "HOST:PORT", requires = "token")]
    join: Option<String>,
    /// The token of `ringtail token create`.
    #[arg(
        long = "join-token",
        alias = "token",
        env = "RINGTAIL_JOIN_TOKEN",
        hide_env_values = true
    )]
    token: Option<String>,
}

/// The settings that have flags.
#[derive(Args)]
struct SettingArguments {
    /// Configuration file (TOML).
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Where everything that the node stores lives [default: ringtail-data] [env: RINGTAIL_DATA_DIRECTORY].
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Address of HTTP; port 0 picks one [default: 127.0.0.1:8080] [env: RINGTAIL_HTTP_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    http: Option<SocketAddr>,
    /// Address of gRPC; port 0 picks one [default: 127.0.0.1:7001] [env: RINGTAIL_GRPC_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    grpc: Option<SocketAddr>,
    /// Address of the Postgres protocol; port 0 picks one [default: 127.0.0.1:5432] [env: RINGTAIL_POSTGRES_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    postgres: Option<SocketAddr>,
    /// Address for the other nodes; port 0 picks one [default: 127.0.0.1:7000] [env: RINGTAIL_PEER_ADDRESS].
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    peer: Option<SocketAddr>,
    /// Certificate (PEM) with which HTTP, gRPC and the Postgres protocol are served over TLS [env: RINGTAIL_TLS_CERTIFICATE_FILE].
    #[arg(long, value_name = "FILE")]
    tls_cert: Option<PathBuf>,
    /// The certificate's key (PEM) [env: RINGTAIL_TLS_KEY_FILE].
    #[arg(long, value_name = "FILE")]
    tls_key: Option<PathBuf>,
    /// Where the node stands, for example a rack; replicas avoid sharing it [env: RINGTAIL_ZONE].
    #[arg(long, value_name = "NAME")]
    zone: Option<String>,
}

/// Runs the command line of this process.
#[must_use]
pub fn run() -> ExitCode {
    let command_line = match CommandLine::try_parse() {
        Ok(command_line) => command_line,
        Err(error) => {
            let is_error = error.use_stderr();
            // Nothing is left to tell when even this cannot be printed.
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

impl Command {
    fn run(self) -> Result<(), ExitError> {
        match self {
            Self::Serve(arguments) => arguments.run(),
            Self::Remote(command) => command.run(&local_node()?),
            Self::Restore(arguments) => arguments.run(),
            #[cfg(feature = "mirror")]
            Self::Store(arguments) => arguments.run(),
            Self::Config(arguments) => arguments.run(),
        }
    }
}

/// Where commands look for a node when they are told none.
fn local_node() -> Result<LocalNode, ExitError> {
    let named = data_directory().map_err(|error| ExitError::new(ExitKind::Usage, error))?;
    Ok(LocalNode {
        configured_directory: named,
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
    fn layers(self) -> Layers {
        Layers {
            file: self.config,
            flags: Flags {
                data_directory: self.data_dir,
                http_address: self.http,
                grpc_address: self.grpc,
                postgres_address: self.postgres,
                peer_address: self.peer,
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
    fn help_names_the_defaults_that_hold() {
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
            let Command::Serve(serve) = line.unwrap().command else {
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

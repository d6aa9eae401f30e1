//! Generates the command line reference from the clap definitions.

use clap::{Arg, Command, CommandFactory as _};
use ringtail_api_model::generated_file::{assert_current, table_cell};

use super::CommandLine;

const INTRODUCTION: &str = "# Command line

<!-- Generated from the clap definitions in node/interface/cli and node/server. Do not edit. -->

Commands print data on stdout and everything else on stderr. Commands that call a server accept these options:
";

#[test]
fn generated_cli_reference_is_current() {
    let mut root = CommandLine::command();
    root.build();
    let remote = root.find_subcommand("status").unwrap();
    let mut text = INTRODUCTION.to_owned();
    text += &table(
        remote
            .get_arguments()
            .filter(|argument| argument.is_global_set()),
    );
    describe_subcommands(&root, 2, &mut text);
    assert_current("ops/docs/reference/cli.md", &text);
}

fn describe_subcommands(parent: &Command, level: usize, text: &mut String) {
    for command in parent
        .get_subcommands()
        .filter(|command| command.get_name() != "help")
    {
        let name = command.get_bin_name().unwrap();
        let about = command
            .get_long_about()
            .or(command.get_about())
            .unwrap()
            .to_string();
        *text += &format!("\n{} `{name}`\n\n{}\n", "#".repeat(level), sentence(&about));
        let arguments = command.get_arguments();
        *text += &table(
            arguments.filter(|argument| !argument.is_global_set() && argument.get_id() != "help"),
        );
        describe_subcommands(command, level + 1, text);
    }
}

fn table<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let row = |argument: &Arg| {
        format!(
            "| `{}` | {} |\n",
            table_cell(&argument.to_string()),
            table_cell(&description(argument))
        )
    };
    match arguments.map(row).collect::<String>().as_str() {
        "" => String::new(),
        rows => format!("\n| Argument | Description |\n|---|---|\n{rows}"),
    }
}

fn description(argument: &Arg) -> String {
    let help = argument.get_long_help().or(argument.get_help());
    let mut text = help
        .map(|help| sentence(&help.to_string()))
        .unwrap_or_default();
    if argument.is_required_set() {
        text += " Required.";
    }
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values();
        let values: Vec<&str> = values.iter().map(|value| value.get_name()).collect();
        if !values.is_empty() {
            text += &format!(" Values: `{}`.", values.join("`, `"));
        }
        if let Some(default) = argument
            .get_default_values()
            .first()
            .filter(|default| !default.is_empty())
        {
            text += &format!(" Default: `{}`.", default.display());
        }
    }
    if let Some(variable) = argument.get_env() {
        text += &format!(" Variable: `{}`.", variable.display());
    }
    text
}

/// Restores the full stop that clap removes from a doc comment.
fn sentence(text: &str) -> String {
    format!("{}.", text.trim_end_matches('.'))
}

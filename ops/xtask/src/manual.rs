//! `cargo xtask manual`: runs the examples of the manual and compares their output with the pages.
//!
//! Each page gets its own node with a copy of the demo's shop, and its blocks run in order. An `sh` block runs in bash
//! and keeps its variables for the next block, an `sql` block runs in psql, and a `toml` block restarts the node with
//! these settings. A `text` block directly after an example is its standard output. Without one, the example must print
//! nothing.
//!
//! A comment such as `<!-- test: repeat; numbers vary -->` on the line before a block changes this:
//!
//! | Mark | Meaning |
//! |---|---|
//! | `skip, because REASON` | The block cannot run in a test. |
//! | `server` | The command keeps running, and its first line is the output. Such a page starts without the shop. |
//! | `repeat` | The output takes a moment to appear, so the block is repeated until it matches. |
//! | `numbers vary` | Only the words of the output are compared. |
//! | `zeros` | The output is meant to have a line of mostly zeros, which otherwise shows that the example finds nothing. |
//! | `hide output` | The page does not show the output. |

mod addresses;
mod dates;
mod output;
mod page;
mod pictures;
mod terminal;

use std::{
    env, fs,
    path::{Path, PathBuf},
    process,
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};

use self::{
    page::{Example, Page},
    terminal::Terminal,
};
use crate::{
    build,
    demo::{
        Demo,
        calendar::{self, DAY_SECONDS},
    },
    interrupts::{Interrupted, Interrupts},
    node::{Addresses, Node, POLL_INTERVAL},
    prerequisites,
    run::command,
    tools::{CURL, JQ, PSQL},
    workspace::Workspace,
};

/// The programs that examples may call besides `ringtail`. No others are on their `PATH`, so a block that lacks its
/// `skip` mark fails instead of changing the machine.
const PROGRAMS: [&str; 9] = [
    "bash", "cat", "curl", "cut", "grep", "jq", "psql", "sed", "tail",
];
const FOLDER: &str = "ops/docs";
/// This page has only `cargo xtask` commands, one of which runs this test.
const UNTESTED_PAGE: &str = "contributing.md";
/// How long a block with the mark `repeat` may take to match on a busy machine.
const REPEAT_TIMEOUT: Duration = Duration::from_secs(120);
/// How long such a block is repeated before `--update` takes its output.
const UPDATE_TIMEOUT: Duration = Duration::from_secs(10);

/// The options of `cargo xtask manual`.
#[derive(clap::Args, Default)]
pub(crate) struct Options {
    /// The pages to run, such as `orders`. By default, all pages.
    pages: Vec<String>,
    /// Rewrites the outputs that differ.
    #[arg(long)]
    update: bool,
    /// Renews the pictures instead. Requires Node and Chromium.
    #[arg(long, conflicts_with_all = ["pages", "update"])]
    pictures: bool,
}

/// Builds the binary unless `RINGTAIL_BIN` names one, and runs the examples or renews the pictures.
pub(crate) fn manual(workspace: &Workspace, options: &Options) -> anyhow::Result<()> {
    if env::var_os("RINGTAIL_BIN").is_none() {
        build::binary(workspace, false)?;
    }
    if options.pictures {
        pictures::renew(&Run::new(workspace)?)
    } else if options.update || !options.pages.is_empty() {
        run_pages(workspace, options)
    } else {
        check(workspace)
    }
}

/// Runs all examples with the binary that is already built.
pub(crate) fn check(workspace: &Workspace) -> anyhow::Result<()> {
    run_pages(workspace, &Options::default())
}

fn run_pages(workspace: &Workspace, options: &Options) -> anyhow::Result<()> {
    prerequisites::require(&[CURL, JQ, PSQL])?;
    let pages = read_pages(&workspace.root, &options.pages)?;
    let run = Run::new(workspace)?;
    let outcome = run.pages(&pages, options.update);
    if calendar::now()? / DAY_SECONDS == run.today {
        return outcome;
    }
    eprintln!("The date changed, which moved the periods of the examples. Starting again.");
    drop(run);
    run_pages(workspace, options)
}

/// Reads the named pages, or all pages if there are no names.
fn read_pages(root: &Path, names: &[String]) -> anyhow::Result<Vec<Page>> {
    let mut paths = vec![root.join("README.md")];
    for entry in fs::read_dir(root.join(FOLDER))? {
        paths.push(entry?.path());
    }
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    paths.retain(|path| !path.ends_with(UNTESTED_PAGE));
    paths.sort();
    if !names.is_empty() {
        let find = |name: &String| {
            let stem = Path::new(name).file_stem();
            let path = paths.iter().find(|path| path.file_stem() == stem);
            path.cloned()
                .with_context(|| format!("the manual has no page {name}"))
        };
        paths = names.iter().map(find).collect::<anyhow::Result<_>>()?;
    }
    paths.iter().map(|path| Page::read(root, path)).collect()
}

/// The state that the pages of one run share.
struct Run<'a> {
    workspace: &'a Workspace,
    binary: PathBuf,
    /// A temporary directory, which is removed at the end.
    folder: PathBuf,
    today: u64,
    interrupts: Interrupts,
}

impl<'a> Run<'a> {
    fn new(workspace: &'a Workspace) -> anyhow::Result<Self> {
        let binary = env::var_os("RINGTAIL_BIN").map_or(workspace.binary("debug"), PathBuf::from);
        let folder = env::temp_dir().join(format!("ringtail-manual-{}", process::id()));
        fs::create_dir(&folder).with_context(|| folder.display().to_string())?;
        Ok(Self {
            workspace,
            binary: std::path::absolute(binary)?,
            folder,
            today: calendar::now()? / DAY_SECONDS,
            interrupts: Interrupts::listen()?,
        })
    }

    /// Returns the data directory of the shop.
    fn shop(&self) -> PathBuf {
        self.folder.join("shop")
    }

    /// Starts a node and imports the shop's events before `end`, a Unix time in seconds.
    fn start_shop(&self, end: u64) -> anyhow::Result<Node> {
        let mut start = command(&self.folder, &self.binary, &[]);
        start.env("RINGTAIL_LOG", "error");
        let mut node = Node::spawn(&mut start, &self.shop(), &Addresses::any(), &[])?;
        node.wait_until_ready(&self.interrupts)?;
        self.client(&node).import_shop(end)?;
        Ok(node)
    }

    fn client<'n>(&'n self, node: &'n Node) -> Demo<'n> {
        Demo {
            workspace: self.workspace,
            binary: &self.binary,
            data_dir: node.data(),
        }
    }

    fn pages(&self, pages: &[Page], is_update: bool) -> anyhow::Result<()> {
        terminal::link_programs(self)?;
        // Without today's events, the shop is the same at every hour.
        self.start_shop(self.today * DAY_SECONDS)?.stop()?;
        let mut failed = Vec::new();
        for page in pages.iter().filter(|page| !page.examples.is_empty()) {
            let started = Instant::now();
            match self.page(page, is_update) {
                Ok(()) => eprintln!("ok     {} ({:.1?})", page.name, started.elapsed()),
                Err(error) if error.is::<Interrupted>() => return Err(error),
                Err(error) => {
                    eprintln!("FAILED {}: {error:#}", page.name);
                    failed.push(page.name.as_str());
                }
            }
        }
        let examples: usize = pages.iter().map(|page| page.examples.len()).sum();
        let skipped: usize = pages.iter().map(|page| page.skipped).sum();
        eprintln!(
            "{examples} examples; {skipped} more blocks are marked as unable to run in a test"
        );
        ensure!(
            failed.is_empty(),
            "examples failed in {}; if the new output is right, run `cargo xtask manual --update`",
            failed.join(", ")
        );
        Ok(())
    }

    /// Runs the examples of a page until one fails, because later ones may depend on it.
    fn page(&self, page: &Page, is_update: bool) -> anyhow::Result<()> {
        let mut terminal = Terminal::open(self, page)?;
        let mut changes = Vec::new();
        let outcome = page.examples.iter().try_for_each(|example| {
            let changed = self.changed_output(&mut terminal, example, is_update);
            let changed = changed.with_context(|| format!("line {}", example.line))?;
            changes.extend(changed.map(|output| (example, output)));
            Ok(())
        });
        if !changes.is_empty() {
            let path = self.workspace.root.join(&page.name);
            fs::write(path, page.with_outputs(&changes))?;
        }
        outcome
    }

    /// Runs an example. Output that differs from the page is returned for an update, and is otherwise an error.
    fn changed_output(
        &self,
        terminal: &mut Terminal<'_>,
        example: &Example,
        is_update: bool,
    ) -> anyhow::Result<Option<String>> {
        let is_expected = |printed: &str| output::matches(example, printed);
        let started = Instant::now();
        let printed = loop {
            let printed = terminal.run(example);
            let timeout = match &printed {
                Ok(printed) if is_expected(printed) => Duration::ZERO,
                Ok(_) if is_update => UPDATE_TIMEOUT,
                Err(error) if error.is::<Interrupted>() => Duration::ZERO,
                Ok(_) | Err(_) => REPEAT_TIMEOUT,
            };
            if !example.marks.repeats || started.elapsed() >= timeout {
                break printed?;
            }
            self.interrupts.pause(POLL_INTERVAL)?;
        };
        output::check_finds_something(example, &printed)?;
        if is_expected(&printed) {
            return Ok(None);
        }
        if !is_update {
            let shown = &example.output;
            bail!("the page shows\n{shown}\nbut the example printed\n{printed}");
        }
        Ok(Some(printed))
    }
}

impl Drop for Run<'_> {
    fn drop(&mut self) {
        // Leftover temporary files are no reason to fail.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

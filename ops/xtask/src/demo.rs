//! `cargo xtask demo`: runs a node with data from a real web server's access log and from a generated shop.

pub(crate) mod calendar;
mod figures;
pub(crate) mod shop;

use std::{
    fs,
    net::TcpListener,
    path::Path,
    process::{Command, Stdio},
};

use anyhow::Context;
use serde_json::Value;

use crate::{
    build,
    interrupts::{Interrupts, ignore_interrupt},
    node::{Addresses, Node, POLL_INTERVAL},
    run::{command, read},
    workspace::Workspace,
};

/// The site that the log is from. Using its real domain keeps its own pages from counting as referrers.
const SITE: &str = "semicomplete.com";
const LOG_LEVEL: &str = "RINGTAIL_LOG";
const LOG: &str = "ops/sample/access.log.gz";
/// The first and last day of the log.
const DAYS: [&str; 2] = ["2015-05-17", "2015-05-20"];

/// Builds the binary, starts a node and imports the data. Then serves until ctrl-C, unless `once` is set.
pub(crate) fn demo(workspace: &Workspace, data_dir: &Path, once: bool) -> anyhow::Result<()> {
    eprintln!(
        "[1/5] Building the node. The first build takes a few minutes; cargo shows the progress."
    );
    let binary = build::small_binary(workspace)?;
    // From here on ctrl-C is caught, so that the node can drain.
    let interrupts = Interrupts::listen()?;
    eprintln!(
        "[2/5] Starting the node with its data in {}/",
        data_dir.display()
    );
    let mut start = command(&workspace.root, &binary, &[]);
    if std::env::var_os(LOG_LEVEL).is_none() {
        // The node's informational logs would bury the results.
        start.env(LOG_LEVEL, "warn");
    }
    let mut node = Node::spawn(&mut start, data_dir, &addresses(), &[])?;
    let demo = Demo {
        workspace,
        binary: &binary,
        data_dir,
    };
    let outcome = node
        .wait_until_ready(&interrupts)
        .and_then(|()| demo.show())
        .and_then(|()| {
            if once {
                Ok(())
            } else {
                serve(&mut node, &interrupts)
            }
        });
    // If the node has exited, that has already been reported.
    let stopped = if node.check_alive().is_ok() {
        node.stop()
    } else {
        Ok(())
    };
    ignore_interrupt(outcome).and(stopped)
}

/// Returns the default addresses of `ringtail serve`, with a free port in place of any that is in use.
fn addresses() -> Addresses {
    let free = |address: &str| match TcpListener::bind(address) {
        Ok(_) => address.to_owned(),
        Err(_) => {
            eprintln!("      {address} is in use, so the node will use another port");
            "127.0.0.1:0".to_owned()
        }
    };
    Addresses {
        http: free("127.0.0.1:8080"),
        grpc: free("127.0.0.1:7001"),
        peer: free("127.0.0.1:7000"),
    }
}

fn serve(node: &mut Node, interrupts: &Interrupts) -> anyhow::Result<()> {
    println!("Press ctrl-C to stop the node. Its data is kept.");
    loop {
        interrupts.pause(POLL_INTERVAL)?;
        node.check_alive()?;
    }
}

/// A client of the running node that has the data directory `data_dir`.
pub(crate) struct Demo<'a> {
    pub(crate) workspace: &'a Workspace,
    pub(crate) binary: &'a Path,
    pub(crate) data_dir: &'a Path,
}

impl Demo<'_> {
    fn show(&self) -> anyhow::Result<()> {
        eprintln!("[3/5] Importing {LOG}: four days of {SITE}");
        if !figures::mentions(&self.run_cli(&["site", "list"])?, SITE) {
            self.run_cli(&["site", "add", SITE, "--timezone", "UTC"])?;
        }
        let counts = self.run_cli(&["import", "access-log", "--site", SITE, LOG])?;
        eprintln!("      {}", figures::import_summary(&counts));
        eprintln!(
            "[4/5] Importing {} days of {}, whose visits and orders are generated",
            shop::DAYS,
            shop::DOMAIN
        );
        self.import_shop(calendar::now()?)?;
        self.print_sales()?;
        eprintln!("[5/5] Querying the results, as the dashboard does");
        let query = serde_json::json!({
            "site_id": SITE,
            "date_range": DAYS,
            "metrics": ["visitors", "visits", "pageviews", "bounce_rate", "visit_duration"],
        });
        let response = self.run_cli(&["query", "--body", &query.to_string()])?;
        println!("\n{SITE}, {} to {}\n", DAYS[0], DAYS[1]);
        print!("{}", figures::report(&response)?);
        let link = self.run_cli(&["dashboard", "--site", shop::DOMAIN])?;
        let url = link.get("url").and_then(Value::as_str);
        let binary = self.binary.strip_prefix(&self.workspace.root);
        let binary = binary.unwrap_or(self.binary);
        let url = url.context("the dashboard link has no URL")?;
        let (base, _) = url
            .split_once(shop::DOMAIN)
            .context("the dashboard link names no site")?;
        let [from, to] = DAYS;
        println!(
            "\nThis link signs you in and opens the generated shop. It works once, within five minutes:\n\n  {url}\n"
        );
        println!("The real access log is then at {base}{SITE}?from={from}&to={to}");
        println!("Run `{} dashboard` to get a new link.", binary.display());
        Ok(())
    }

    /// Adds the shop unless it exists, and imports its events before `end`, a Unix time in seconds.
    pub(crate) fn import_shop(&self, end: u64) -> anyhow::Result<()> {
        let domain = shop::DOMAIN;
        if !figures::mentions(&self.run_cli(&["site", "list"])?, domain) {
            self.run_cli(&["site", "add", domain, "--currency", "USD"])?;
            self.run_cli(&[
                "goal", "add", "--site", domain, "Purchase", "--event", "purchase",
            ])?;
        }
        let site = self.run_cli(&["site", "show", domain])?;
        let added = site.get("created").and_then(Value::as_str);
        let added_day = added
            .and_then(calendar::day_of)
            .with_context(|| format!("the site has no creation date: {site}"))?;
        let file = std::path::absolute(self.data_dir.join("generated-shop.jsonl"))?;
        fs::write(&file, shop::events(added_day, end))?;
        let path = file.to_string_lossy();
        let imported = self.run_cli(&["import", "events", "--site", domain, &path]);
        fs::remove_file(&file)?;
        imported.map(drop)
    }

    fn print_sales(&self) -> anyhow::Result<()> {
        let domain = shop::DOMAIN;
        let totals = self.run_cli(&[
            "query",
            "--site",
            domain,
            "--range",
            "all",
            "--metrics",
            "orders,net_revenue",
        ])?;
        let orders = totals.pointer("/results/0/metrics/0");
        let sales = totals
            .pointer("/results/0/metrics/1/long")
            .and_then(Value::as_str);
        let (orders, sales) = orders
            .zip(sales)
            .with_context(|| format!("the shop has no sales: {totals}"))?;
        eprintln!("      {orders} orders with net sales of {sales}");
        Ok(())
    }

    /// Runs a command of the binary and returns its JSON output. Progress goes to stderr.
    pub(crate) fn run_cli(&self, arguments: &[&str]) -> anyhow::Result<Value> {
        let mut client: Command = command(&self.workspace.root, self.binary, arguments);
        client
            .arg("--json")
            .arg("--data-dir")
            .arg(std::path::absolute(self.data_dir)?);
        let response = read(client.stderr(Stdio::inherit()))?;
        serde_json::from_str(&response).with_context(|| format!("{response:?} is not JSON"))
    }
}

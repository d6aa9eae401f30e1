//! Clients that overload SQL in different ways until they are stopped.

use std::{net::Ipv4Addr, pin::pin, time::Duration};

use anyhow::{Context as _, ensure};
use futures::{TryStreamExt as _, future::try_join_all};
use ringtail_runtime::spawn_background;
use tokio::{net::TcpSocket, runtime::Builder, time::sleep};
use tokio_postgres::{Client, Config, Error, NoTls, error::SqlState};

use super::neighbour::StopSignal;

/// Statements that keep all SQL threads busy. The last one also uses all the memory it can get.
const GREEDY: [&str; 3] = [
    "SELECT page, visitor, count(*) FROM events GROUP BY 1, 2 ORDER BY 3 DESC LIMIT 1",
    "SELECT count(*) FROM events a JOIN events b ON a.page = b.page AND a.time < b.time",
    "SELECT * FROM events ORDER BY id",
];
/// The maximum number of concurrent statements per key.
const STALLED_READERS: usize = 8;
/// The interval at which stalled readers check the stop signal.
const STALL: Duration = Duration::from_millis(50);
const PREPARED: usize = 10_000;
const PREPARED_KEPT: usize = 1_000;
/// The source address for wrong passwords.
const GUESSER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

#[derive(Clone, Copy)]
pub(super) enum SqlAbuse {
    GreedyStatements,
    StalledReaders,
    PreparedStatements,
    WrongPasswords,
}

impl SqlAbuse {
    /// All kinds, each with the name of its figure.
    pub(super) const ALL: [(Self, &str); 4] = [
        (Self::GreedyStatements, "sql_beside_greedy_statements"),
        (Self::StalledReaders, "sql_beside_stalled_readers"),
        (Self::PreparedStatements, "sql_beside_prepared_statements"),
        (Self::WrongPasswords, "sql_beside_wrong_passwords"),
    ];

    /// Runs the client at background priority, because its own work would normally happen on another machine.
    pub(super) async fn run(self, node: Config, done: StopSignal) -> anyhow::Result<()> {
        let running = async move {
            while !done.is_set() {
                match self {
                    Self::GreedyStatements => run_greedy_statements(&node, &done).await?,
                    Self::StalledReaders => stall(&node, &done).await?,
                    Self::PreparedStatements => prepare(&node).await?,
                    Self::WrongPasswords => guess(&node).await?,
                }
            }
            Ok(())
        };
        let runtime = || Builder::new_current_thread().enable_all().build();
        spawn_background(move || runtime()?.block_on(running)).await?
    }
}

async fn connect(node: &Config) -> anyhow::Result<Client> {
    let (client, connection_task) = node.connect(NoTls).await?;
    tokio::spawn(connection_task);
    Ok(client)
}

fn check_rejection(error: &Error, states: &[SqlState]) -> anyhow::Result<()> {
    let is_expected = error.code().is_some_and(|code| states.contains(code));
    ensure!(is_expected, "{error:?}");
    Ok(())
}

async fn run_greedy_statements(node: &Config, done: &StopSignal) -> anyhow::Result<()> {
    // Run all concurrently, because a measurement round may end before the first statement does.
    let clients = GREEDY.map(async |sql| {
        let client = connect(node).await?;
        client.batch_execute("SET statement_timeout = '1s'").await?;
        while !done.is_set() {
            if let Err(error) = client.batch_execute(sql).await {
                check_rejection(&error, &[SqlState::QUERY_CANCELED, SqlState::OUT_OF_MEMORY])?;
            }
        }
        anyhow::Ok(())
    });
    try_join_all(clients).await.map(drop)
}

/// Opens readers that each request all events, read one and then stop reading.
async fn stall(node: &Config, done: &StopSignal) -> anyhow::Result<()> {
    let reading = (0..STALLED_READERS).map(async |_| {
        let (client, connection_task) = node.connect(NoTls).await?;
        let connection_task = tokio::spawn(connection_task);
        let mut rows = pin!(client.simple_query_raw("SELECT * FROM events").await?);
        for missing in ["columns", "events"] {
            rows.try_next()
                .await?
                .context(format!("there are no {missing}"))?;
        }
        while !done.is_set() {
            sleep(STALL).await;
        }
        connection_task.abort();
        anyhow::Ok(())
    });
    try_join_all(reading).await.map(drop)
}

/// Prepares many statements on one connection without closing any.
async fn prepare(node: &Config) -> anyhow::Result<()> {
    let (client, mut kept) = (connect(node).await?, Vec::new());
    for number in 0..PREPARED {
        let sql = format!("SELECT page, count(*) + {number} FROM events GROUP BY 1");
        match client.prepare(&sql).await {
            Ok(statement) => kept.push(statement),
            Err(error) => check_rejection(&error, &[SqlState::PROGRAM_LIMIT_EXCEEDED])?,
        }
    }
    ensure!(kept.len() == PREPARED_KEPT, "{} are kept", kept.len());
    Ok(())
}

async fn guess(node: &Config) -> anyhow::Result<()> {
    let port = *node.get_ports().first().context("the node has no port")?;
    let socket = TcpSocket::new_v4()?;
    socket.bind((GUESSER, 0).into())?;
    let socket = socket.connect((Ipv4Addr::LOCALHOST, port).into()).await?;
    // Close without lingering, or the address would run out of ports.
    socket.set_zero_linger()?;
    let mut wrong = node.clone();
    let rejected = wrong.password("wrong").connect_raw(socket, NoTls).await;
    let states = [SqlState::INVALID_PASSWORD, SqlState::TOO_MANY_CONNECTIONS];
    check_rejection(
        &rejected.err().context("the wrong password was accepted")?,
        &states,
    )
}

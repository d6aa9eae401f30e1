//! Clients that ask too much of SQL, each in its own way, until they are told to end.

use std::{net::Ipv4Addr, pin::pin, time::Duration};

use anyhow::{Context as _, ensure};
use futures::{TryStreamExt as _, future::try_join_all};
use ringtail_runtime::spawn_background;
use tokio::{net::TcpSocket, runtime::Builder, time::sleep};
use tokio_postgres::{Client, Config, Error, NoTls, error::SqlState};

use super::neighbour::Done;

/// They keep all threads of SQL busy, and the last one takes all memory that it gets.
const GREEDY: [&str; 3] = [
    "SELECT page, visitor, count(*) FROM events GROUP BY 1, 2 ORDER BY 3 DESC LIMIT 1",
    "SELECT count(*) FROM events a JOIN events b ON a.page = b.page AND a.time < b.time",
    "SELECT * FROM events ORDER BY id",
];
/// As many statements as a key may run at once.
const STALLED_READERS: usize = 8;
/// So often they look whether they are to leave.
const STALL: Duration = Duration::from_millis(50);
const PREPARED: usize = 10_000;
const PREPARED_KEPT: usize = 1_000;
/// The node refuses this address for a while, and not that of the others.
const GUESSER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

#[derive(Clone, Copy)]
pub(super) enum Abuse {
    GreedyStatements,
    StalledReaders,
    PreparedStatements,
    WrongPasswords,
}

impl Abuse {
    /// Each with the name of its figure.
    pub(super) const ALL: [(Self, &str); 4] = [
        (Self::GreedyStatements, "sql_beside_greedy_statements"),
        (Self::StalledReaders, "sql_beside_stalled_readers"),
        (Self::PreparedStatements, "sql_beside_prepared_statements"),
        (Self::WrongPasswords, "sql_beside_wrong_passwords"),
    ];

    /// The client gives way to all others: its own work would be that of another machine.
    pub(super) async fn run(self, node: Config, done: Done) -> anyhow::Result<()> {
        let running = async move {
            while !done.is_done() {
                match self {
                    Self::GreedyStatements => ask_greedily(&node, &done).await?,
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
    let (client, conversation) = node.connect(NoTls).await?;
    tokio::spawn(conversation);
    Ok(client)
}

fn check_refusal(error: &Error, states: &[SqlState]) -> anyhow::Result<()> {
    let is_expected = error.code().is_some_and(|code| states.contains(code));
    ensure!(is_expected, "{error:?}");
    Ok(())
}

async fn ask_greedily(node: &Config, done: &Done) -> anyhow::Result<()> {
    // All at once: a turn of the neighbour may be over before the first one is.
    let asking = GREEDY.map(async |sql| {
        let client = connect(node).await?;
        client.batch_execute("SET statement_timeout = '1s'").await?;
        while !done.is_done() {
            if let Err(error) = client.batch_execute(sql).await {
                check_refusal(&error, &[SqlState::QUERY_CANCELED, SqlState::OUT_OF_MEMORY])?;
            }
        }
        anyhow::Ok(())
    });
    try_join_all(asking).await.map(drop)
}

/// Each asks for all events, reads one, and then nothing.
async fn stall(node: &Config, done: &Done) -> anyhow::Result<()> {
    let reading = (0..STALLED_READERS).map(async |_| {
        let (client, conversation) = node.connect(NoTls).await?;
        let conversation = tokio::spawn(conversation);
        let mut rows = pin!(client.simple_query_raw("SELECT * FROM events").await?);
        for missing in ["columns", "events"] {
            rows.try_next()
                .await?
                .context(format!("there are no {missing}"))?;
        }
        while !done.is_done() {
            sleep(STALL).await;
        }
        conversation.abort();
        anyhow::Ok(())
    });
    try_join_all(reading).await.map(drop)
}

/// On one connection, and none is closed.
async fn prepare(node: &Config) -> anyhow::Result<()> {
    let (client, mut kept) = (connect(node).await?, Vec::new());
    for number in 0..PREPARED {
        let sql = format!("SELECT page, count(*) + {number} FROM events GROUP BY 1");
        match client.prepare(&sql).await {
            Ok(statement) => kept.push(statement),
            Err(error) => check_refusal(&error, &[SqlState::PROGRAM_LIMIT_EXCEEDED])?,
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
    // Closed at once, or all ports of the address would be used up.
    socket.set_zero_linger()?;
    let mut wrong = node.clone();
    let refused = wrong.password("wrong").connect_raw(socket, NoTls).await;
    let states = [SqlState::INVALID_PASSWORD, SqlState::TOO_MANY_CONNECTIONS];
    check_refusal(&refused.err().context("it was let in")?, &states)
}

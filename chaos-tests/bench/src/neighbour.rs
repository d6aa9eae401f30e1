//! The effect of one demanding client on the latency of another site's filtered dashboard page.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use hdrhistogram::Histogram;

use super::{
    Figure, FigureGoal,
    dashboard_query::{SHOP, open_page, queries},
    fixture::NodeFixture,
    probe, shop_history,
};

/// Rounds with and without the demanding client alternate, so that machine drift affects both equally.
const ROUNDS: u64 = 20;
const ROUND_PAGES: u64 = 50;

/// Signals a demanding client to stop.
#[derive(Clone, Default)]
pub(super) struct StopSignal(Arc<AtomicBool>);

/// Opens the shop's page, each time with a new filter.
pub(super) struct NeighbourProbe<'a> {
    fixture: &'a NodeFixture,
    opened: u64,
}

/// Page latencies in microseconds.
pub(super) struct PageLatencies {
    pub(super) alone: Histogram<u64>,
    contended: Histogram<u64>,
}

impl StopSignal {
    pub(super) fn is_set(&self) -> bool {
        self.0.load(Relaxed)
    }
}

impl<'a> NeighbourProbe<'a> {
    pub(super) const fn new(fixture: &'a NodeFixture) -> Self {
        Self { fixture, opened: 0 }
    }

    /// Measures page latency without and with `demand` running.
    pub(super) async fn measure_during(
        &mut self,
        mut demand: impl AsyncFnMut(StopSignal) -> anyhow::Result<()>,
    ) -> anyhow::Result<PageLatencies> {
        let (mut alone, mut contended) = (probe::microseconds(), probe::microseconds());
        for _ in 0..ROUNDS {
            self.open(&mut alone).await?;
            let done = StopSignal::default();
            let opening = async {
                let opened = self.open(&mut contended).await;
                done.0.store(true, Relaxed);
                opened
            };
            let (opened, demanded) = tokio::join!(opening, demand(done.clone()));
            opened.and(demanded)?;
        }
        Ok(PageLatencies { alone, contended })
    }

    async fn open(&mut self, latency: &mut Histogram<u64>) -> anyhow::Result<()> {
        for _ in 0..ROUND_PAGES {
            self.opened += 1;
            let page = queries(SHOP, Some(&shop_history::filter(self.opened)));
            probe::record(latency, open_page(self.fixture, &page).await?);
        }
        Ok(())
    }
}

impl PageLatencies {
    /// Returns the slowdown caused by the demanding client.
    pub(super) fn figure(&self, name: &'static str) -> Figure {
        let both = |share| [&self.alone, &self.contended].map(|it| probe::milliseconds(it, share));
        let [alone, contended] = both(0.99);
        Figure::new(name, contended / alone, "times the p99 of a filtered page")
            .goal(FigureGoal::AtMost(1.2))
            .detail("p50_ms_alone_and_beside", both(0.5).to_vec())
            .detail("p99_ms_alone_and_beside", vec![alone, contended])
            .detail("samples", self.contended.len())
    }
}

//! What one client's demands do to the filtered page of another site.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use hdrhistogram::Histogram;

use super::{
    Figure, Goal,
    dashboard_query::{SHOP, open_page, queries},
    probe, shop_log,
    stand::Stand,
};

/// Pages with and without the demands take turns, so that a drift of the machine meets both.
const TURNS: u64 = 20;
const TURN_PAGES: u64 = 50;

/// Tells a demanding client to end.
#[derive(Clone, Default)]
pub(super) struct Done(Arc<AtomicBool>);

/// Opens the shop's page, each time with a new filter.
pub(super) struct Neighbour<'a> {
    stand: &'a Stand,
    opened: u64,
}

/// Microseconds of pages.
pub(super) struct Pages {
    pub(super) alone: Histogram<u64>,
    beside: Histogram<u64>,
}

impl Done {
    pub(super) fn is_done(&self) -> bool {
        self.0.load(Relaxed)
    }
}

impl<'a> Neighbour<'a> {
    pub(super) const fn new(stand: &'a Stand) -> Self {
        Self { stand, opened: 0 }
    }

    /// Opens pages alone, and while `demand` runs.
    pub(super) async fn beside(
        &mut self,
        mut demand: impl AsyncFnMut(Done) -> anyhow::Result<()>,
    ) -> anyhow::Result<Pages> {
        let (mut alone, mut beside) = (probe::microseconds(), probe::microseconds());
        for _ in 0..TURNS {
            self.open(&mut alone).await?;
            let done = Done::default();
            let opening = async {
                let opened = self.open(&mut beside).await;
                done.0.store(true, Relaxed);
                opened
            };
            let (opened, demanded) = tokio::join!(opening, demand(done.clone()));
            opened.and(demanded)?;
        }
        Ok(Pages { alone, beside })
    }

    async fn open(&mut self, latency: &mut Histogram<u64>) -> anyhow::Result<()> {
        for _ in 0..TURN_PAGES {
            self.opened += 1;
            let page = queries(SHOP, Some(&shop_log::filter(self.opened)));
            probe::record(latency, open_page(self.stand, &page).await?);
        }
        Ok(())
    }
}

impl Pages {
    /// How much slower they were beside the demands.
    pub(super) fn figure(&self, name: &'static str) -> Figure {
        let both = |share| [&self.alone, &self.beside].map(|it| probe::milliseconds(it, share));
        let [alone, beside] = both(0.99);
        Figure::new(name, beside / alone, "times the p99 of a filtered page")
            .goal(Goal::AtMost(1.2))
            .detail("p50_ms_alone_and_beside", both(0.5).to_vec())
            .detail("p99_ms_alone_and_beside", vec![alone, beside])
            .detail("samples", self.beside.len())
    }
}

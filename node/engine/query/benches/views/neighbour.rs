//! The latency of a small site's reports while a large site keeps the same engine busy.

use std::{
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    thread::{scope, sleep},
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use crate::{questions::Scope, site::StoredSite};

/// The two conditions alternate, so that a change in the machine's speed affects both.
const ROUNDS: usize = 3;
const REQUESTS_PER_ROUND: usize = 250;
const PAUSE: Duration = Duration::from_millis(10);

/// Returns the percentiles of the small site's latency, alone and while the large one scans a period.
pub fn measure(small: &StoredSite, large: &StoredSite, period: &Scope) -> Value {
    let (week, mut numbers) = (
        Scope {
            days: 7,
            ..period.clone()
        },
        0..,
    );
    let mut round = || {
        Vec::from_iter(numbers.by_ref().take(REQUESTS_PER_ROUND).map(|number| {
            sleep(PAUSE);
            let ((route, body), start) = (week.uncached_panel(number), Instant::now());
            small.ask(route, &body).unwrap();
            start.elapsed().as_secs_f64() * 1e3
        }))
    };
    let (mut alone, mut busy, mut large_numbers) = (Vec::new(), Vec::new(), 0..);
    for _ in 0..ROUNDS {
        alone.extend(round());
        let is_done = AtomicBool::new(false);
        scope(|scope| {
            scope.spawn(|| {
                for number in large_numbers
                    .by_ref()
                    .take_while(|_| !is_done.load(Relaxed))
                {
                    let (route, body) = period.uncached_panel(number);
                    let answer = large.ask_until(route, &body, &|| is_done.load(Relaxed));
                    assert!(answer.is_ok() || is_done.load(Relaxed), "{answer:?}");
                }
            });
            busy.extend(round());
            is_done.store(true, Relaxed);
        });
    }
    let [alone, busy] = [alone, busy].map(|mut times: Vec<f64>| {
        times.sort_by(f64::total_cmp);
        [50, 99].map(|percent| times[times.len() * percent / 100])
    });
    json!({"alone_p50_p99_ms": alone, "busy_p50_p99_ms": busy, "p99_ratio": busy[1] / alone[1]})
}

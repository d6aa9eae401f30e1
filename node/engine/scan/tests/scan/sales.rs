//! Tests of the limit on the sales that a short query decodes.

use std::ops::ControlFlow;

use ringtail_proto::UnixMillis;
use ringtail_scan::{SaleItems, ScanCache, ScanError};

use crate::{
    sources::{cache, source},
    support::{HOUR, MONDAY, custom},
    windows::stored,
};

#[test]
fn a_short_query_reads_many_sales_only_from_the_cache() {
    let orders = (1..=200).map(|number| {
        let mut order =
            custom(number, MONDAY + number as i64 * HOUR, "purchase").with_revenue(1, "EUR");
        (order.uses_extras, order.extras.order_id) = (true, format!("A-{number}"));
        order
    });
    let site = stored(30, orders.collect());
    let state = site.state().view();
    let count = |cache: &ScanCache, read_bytes_max| {
        let (mut source, mut sales) = (source(&state, &site.rows, cache), 0);
        source.limits.read_bytes_max = read_bytes_max;
        let period = UnixMillis(MONDAY)..UnixMillis(MONDAY + 300 * HOUR);
        source
            .for_each_sale(period, SaleItems::Optional, &mut |_| {
                sales += 1;
                ControlFlow::Continue(())
            })
            .map(|()| sales)
    };
    for (cache, has_room) in [(cache(), true), (ScanCache::new(0, 10_000), false)] {
        assert!(matches!(
            count(&cache, Some(100_000)),
            Err(ScanError::TooManyEvents)
        ));
        assert_eq!(count(&cache, None).unwrap(), 200);
        assert_eq!(count(&cache, Some(100_000)).ok(), has_room.then_some(200));
    }
}

use std::collections::HashSet;

use super::{print, read_with};
use crate::FileRecord;

#[test]
fn sales_with_a_placeholder_are_separate_orders_with_stable_ids() {
    for (id, has_order_records) in [("None", true), ("0", false), ("(not set)", true)] {
        let sales = |rows: usize| {
            let rows = format!("{id},2024-03-02,Wok,10\n").repeat(rows);
            let file = format!("order_id,date,product,total\n{rows}");
            let mut records = read_with(file.as_bytes(), usize::MAX, has_order_records, print);
            records.retain(|record| record.ends_with(" 10 CHF 1xWok"));
            records
        };
        let five = sales(5);
        let ids: HashSet<_> = five
            .iter()
            .map(|sale| sale.split_once("purchase").unwrap().1)
            .collect();
        assert_eq!(ids.len(), 5, "{five:?}");
        assert!(sales(6).starts_with(&five));
    }
}

#[test]
fn equal_sales_in_different_chunks_are_separate_orders() {
    let ids = |days: &[u32], chunk_bytes| {
        let rows = days
            .iter()
            .map(|day| format!("0,2024-03-{day:02},Wok,10\n"));
        let file = format!("order_id,date,product,total\n{}", String::from_iter(rows));
        let records = read_with(file.as_bytes(), chunk_bytes, true, |record| match record {
            FileRecord::Event(event) => event.extras.order_id,
            _ => String::new(),
        });
        let ids = records.iter().filter_map(|it| it.split_once(" unknown-"));
        HashSet::<String>::from_iter(ids.map(|(_, id)| id.to_owned()))
    };
    let unsorted = Vec::from_iter((0..60).map(|row| 1 + row % 3));
    let sorted = Vec::from_iter((0..60).map(|row| 1 + row / 3));
    for days in [unsorted, sorted, vec![2; 60]] {
        assert_eq!(ids(&days, 200).len(), 60);
        // A later export must get the same ids, wherever its chunks end.
        assert_eq!(ids(&days, 200), ids(&days, usize::MAX));
    }
}

#[test]
fn placeholders_are_read_as_empty_cells_except_for_the_event_id() {
    let file =
        "time,event,url,order_id,visitor,email\n2024-03-02,page_view,/,(not set),None,Jo@x.test\n";
    let records = read_with(file.as_bytes(), usize::MAX, true, |record| {
        let FileRecord::Event(event) = record else {
            return String::new();
        };
        let events = [&event, event.uncorrected.as_deref().unwrap()];
        events
            .map(|it| format!("{} {}", it.name, it.visitor))
            .join(", ")
    });
    assert_eq!(
        records.last().unwrap(),
        "2 pageview jo@x.test, page_view None"
    );
}

//! Tests of the statements that a table of orders makes from feature level 9.

use ringtail_proto::{OrderDetails, OrderStatus};

use super::*;

fn statements(file: &str, size: usize) -> Vec<OrderDetails> {
    let lines = read_with(file.as_bytes(), size, true, |record| match record {
        FileRecord::Event(event) => event.extras.order.unwrap().encode(),
        other => panic!("{other:?}"),
    });
    lines
        .iter()
        .map(|line| OrderDetails::decode(line.split_once(' ').unwrap().1).expect(line))
        .collect()
}

#[test]
fn a_row_states_the_status_the_refunded_total_and_an_exact_other_id() {
    let file = "Name,Financial Status,Currency,Total,Created at,Refunded Amount,Discount Code,Taxes,Shipping,Id\n\
        #1,paid,USD,45.50,2024-03-01,10.00,SPRING,2.50,Express,5500000001001\n\
        #2,voided,USD,5.00,2024-03-02,0.00,,,,5500000000000\n";
    let [paid, voided] = statements(file, usize::MAX).try_into().unwrap();
    assert_eq!(
        [paid.status, voided.status],
        [OrderStatus::Placed, OrderStatus::Cancelled].map(Some)
    );
    assert_eq!(
        [paid.refunded_micros, paid.tax_micros, paid.shipping_micros],
        [Some(10_000_000), Some(2_500_000), None]
    );
    assert_eq!(
        (
            &*paid.coupon,
            &*paid.other_ids.concat(),
            voided.other_ids.len()
        ),
        ("SPRING", "5500000001001", 0)
    );
}

#[test]
fn distant_lines_share_a_document_and_the_time_of_the_whole_file() {
    let rows = ["Mug", "Pan"].map(|product| {
        String::from_iter(
            (1..=20).map(|order| format!("{order},2024-03-{order:02}T00:00:00Z,{product},10\n")),
        )
    });
    let file = format!("order_id,date,product,price\n{}", rows.concat());
    let found = statements(&file, 200);
    assert_eq!(found, vec![found[0].clone(); 40]);
    assert_eq!(
        (found[0].is_line_amount, found[0].updated_ms),
        (true, Some(1_710_892_800_000))
    );
    let longer = file + "21,2024-03-01T00:00:00Z,Pan,10\n";
    assert_ne!(statements(&longer, 200)[0].document, found[0].document);
}

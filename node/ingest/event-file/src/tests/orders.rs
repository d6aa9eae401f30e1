use super::read_in_chunks;

/// Checks that each record contains its expected text. A date column is added to each line.
#[track_caller]
fn check(header: &str, rows: &str, expected: &[&str]) {
    let date = |row| if row == header { "date" } else { "2024-03-02" };
    let lines = [header].into_iter().chain(rows.lines());
    let file = String::from_iter(lines.map(|row| format!("{},{row}\n", date(row))));
    let records = read_in_chunks(file.as_bytes(), usize::MAX);
    assert_eq!(records.len(), expected.len(), "{records:?}");
    for (record, text) in records.iter().zip(expected) {
        assert!(record.contains(text), "{records:?}");
    }
}

#[test]
fn rate_is_read_only_beside_its_currency() {
    check("order,total,rate", "1,5,x", &["purchase 1 5 CHF"]);
    check(
        "order,total,rate,rate_currency",
        "1,5,x,EUR",
        &["column `rate`"],
    );
}

#[test]
fn amount_scope_is_decided_per_file() {
    let rows = "1,A,10\n1,B,10";
    check(
        "order,product,amount",
        &format!("{rows}\n2,A,10\n2,B,11"),
        &["1 20 CHF", "2 21 CHF"],
    );
    check("order,product,amount", rows, &["counted once", "1 10 CHF"]);
    check("order,product,order_total", rows, &["1 10 CHF"]);
    check("order,product,line_amount", rows, &["1 20 CHF"]);
}

#[test]
fn amount_scope_is_found_in_a_later_chunk() {
    let rows = String::from_iter((2..22).map(|row| format!("{},2024-03-02,A,10\n", row / 2)));
    for end in ["", "x,2024-03-02,A,1\nx,2024-03-02,B,2\n"] {
        let file = format!("order,date,product,amount\n{rows}{end}");
        let expected = read_in_chunks(file.as_bytes(), usize::MAX);
        for size in 100..200 {
            assert_eq!(read_in_chunks(file.as_bytes(), size), expected, "{size}");
        }
    }
}

#[test]
fn currency_is_read_from_the_header() {
    for name in ["Total (€)", "Total (EUR)", "amount_eur", "Betrag in EUR"] {
        check(&format!("id,{name}"), "1,5", &["1 5 EUR"]);
    }
    check("order,Total ($)", "1,5", &["--currency"]);
    check(
        "order,Total VAT",
        "1,5",
        &["1 warning: no amount column", "purchase 1"],
    );
}

#[test]
fn cancelled_orders_and_failed_refunds_are_skipped() {
    let header = "order,total,payment_status,status,Cancelled at";
    for row in [
        "1,5,paid,,2024-03-03",
        "1,5,paid,cancelled",
        "1,5,Storniert",
        "1,5,,wc-checkout-draft",
        "1,-5,failed",
    ] {
        check(header, row, &["cancelled_order"]);
    }
    check(header, "1,5,paid,open,0000-00-00", &["purchase"]);
}

#[test]
fn refund_has_the_stated_amount() {
    for (columns, rows, amount) in [
        ("item,refunded_amount", "1,100,A,0\n1,,B,20", 20),
        ("item,refunded_amount", "1,100,A,20\n1,,B,20", 20),
        ("item,refunded_amount", "1,60,A,20\n1,40,B,20", 40),
        ("refunded", "1,100,1", 100),
        ("refunded_amount", "1,100,1", 1),
        ("status", "1,100,refunded", 100),
        ("status", "1,100,refunded\n1,-20,refunded", -20),
    ] {
        check(
            &format!("order,total,{columns}"),
            rows,
            &["purchase 1 100 CHF", &format!("refund 1 {amount} CHF")],
        );
    }
    check("order,total,refunds", "1,100,1", &["a count or an amount"]);
}

#[test]
fn repeated_header_ends_an_order() {
    check(
        "order,item,price",
        "1,A,5\norder,item,price\n1,A,5",
        &["1 5 CHF 1xA"; 2],
    );
}

#[test]
fn fractional_quantity_is_one_unit() {
    check(
        "order,item,price,qty",
        "1,A,10,1.5\n1,B,2,1",
        &["1 17 CHF 1xA 1xB"],
    );
}

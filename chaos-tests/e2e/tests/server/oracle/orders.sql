-- Users, visits and orders as the manual defines them, computed from the events as they were sent.
CREATE MACRO total(amount, code) AS
    {'EUR': sum(amount::DOUBLE) FILTER (code = 'EUR'), 'JPY': sum(amount::DOUBLE) FILTER (code = 'JPY')};
CREATE MACRO mean_of(amount, code) AS {'EUR': avg(amount) FILTER (code = 'EUR'), 'JPY': avg(amount) FILTER (code = 'JPY')};
CREATE MACRO day_of(ms) AS strftime(epoch_ms(ms), '%Y-%m-%d');

CREATE TABLE sent AS FROM read_json('events.json');
CREATE TABLE links AS
SELECT DISTINCT coalesce(visitor, user_id) AS device, user_id AS linked_user FROM sent WHERE user_id NOT NULL;

-- An event without a visitor belongs to the user's device that was active at the time.
CREATE TABLE placed AS
SELECT *,
    coalesce(visitor, (
        SELECT min(near.visitor) FROM sent near JOIN links ON links.device = near.visitor
        WHERE linked_user = own.user_id AND near.name <> 'identify' AND abs(near.time - own.time) <= 1800000
    ), user_id, order_id) AS device,
    order_id NOT NULL AND row_number() OVER (
        PARTITION BY order_id ORDER BY user_agent IS NULL, coalesce(visitor, user_id) IS NULL, time
    ) > 1 AS is_repeat,
    min(time) OVER (PARTITION BY order_id) AS order_time
FROM sent own WHERE name NOT IN ('identify', 'refund');

CREATE TABLE numbered AS
SELECT *, count(*) FILTER (gap > 1800000) OVER (PARTITION BY device ORDER BY time) AS visit
FROM (SELECT *, time - lag(time) OVER (PARTITION BY device ORDER BY time) AS gap FROM placed);

-- The orders of a server make no visit by themselves. They have the history of the person's latest visit.
CREATE TABLE visits AS
SELECT device, visit, is_attended, if(is_attended, person, NULL) AS person, origin AS "visit:source",
    if(number > 0, number::TEXT, '(unknown)') AS "visit:number",
    if(number > 0, if(number = 1, 'new', 'returning'), '(unknown)') AS "visit:visitor_type",
    if(number > 0, first_origin, '(unknown)') AS "visit:first_source"
FROM (
    SELECT *, count(*) FILTER (is_attended) OVER history AS number, arg_min(origin, began) FILTER (is_attended) OVER history AS first_origin
    FROM (
        SELECT device, visit, coalesce(linked_user, device) AS person, min(time) AS began, bool_or(user_agent NOT NULL) AS is_attended,
            arg_min(coalesce(nullif(regexp_extract(url, 'utm_source=(.*)', 1), ''), 'Direct / None'), time) AS origin
        FROM numbered LEFT JOIN links USING (device) GROUP BY ALL)
    WINDOW history AS (PARTITION BY person ORDER BY began));

CREATE TABLE counted AS
SELECT *, day_of(time) AS "time:day", if(is_repeat, 'repeated_order', name) AS "event:name",
    coalesce(title, '(none)') AS "event:title", coalesce(search_term, '(none)') AS "event:search_term",
    coalesce(revenue.rate, 1) AS rate, if(revenue.rate IS NULL, revenue.currency, 'EUR') AS currency,
    if(is_repeat, NULL, revenue.amount * rate) AS own_amount, vitals.lcp AS lcp
FROM numbered JOIN visits USING (device, visit);

CREATE TABLE orders AS
SELECT * REPLACE (day_of(order_time) AS "time:day") FROM counted WHERE "event:name" = 'purchase';

CREATE TABLE sales AS
SELECT *, revenue.amount * rate AS paid, NULL::DOUBLE AS refunded FROM orders
UNION ALL
SELECT orders.* REPLACE (day_of(refund.time) AS "time:day"), NULL, refund.revenue.amount * rate
FROM orders JOIN sent refund ON refund.order_id = orders.order_id AND refund.name = 'refund';

CREATE TABLE sold_items AS
SELECT *, item.id AS "item:id", item.name AS "item:name", item.category AS "item:category"
FROM (SELECT *, unnest(items) AS item FROM orders);

CREATE TABLE event_items AS
SELECT *, item.category AS "item:category" FROM (SELECT *, unnest(items) AS item FROM counted WHERE NOT is_repeat);

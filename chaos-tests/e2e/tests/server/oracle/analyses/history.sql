-- People, visits and purchases as ops/docs/definitions.md and analyses.md define them, from the events as they were sent.
SET threads = 1;
CREATE MACRO local_time(ms) AS timezone('Europe/Berlin', to_timestamp(ms // 1000));
CREATE MACRO midnight(day) AS epoch_ms(timezone('Europe/Berlin', day::TIMESTAMP));
CREATE MACRO percent(part, whole) AS 100 * part / nullif(whole, 0);
CREATE MACRO money(amount, code) AS {EUR: sum(amount) FILTER (code = 'EUR'), JPY: sum(amount) FILTER (code = 'JPY')};
-- The lower bound of Wilson's interval for a negative z, and the upper bound for a positive z.
CREATE MACRO wilson(hits, n, z) AS 100 * (hits + z * z / 2 + z * sqrt(hits * (n - hits) / n + z * z / 4)) / (n + z * z);

CREATE TABLE sent AS FROM read_json('events.json');

CREATE TABLE counted AS
SELECT id, time, visitor, user_id, coalesce(visitor, ip) AS client, visitor NOT NULL AS has_id, to_json(props) AS props,
    order_id NOT NULL AND time > min(time) OVER (PARTITION BY order_id) AS is_repeat,
    if(is_repeat, 'repeated_order', sent.name) AS name,
    NOT is_repeat AND (order_id NOT NULL OR coalesce(revenue.amount > 0, false)) AS is_purchase,
    if(is_repeat, NULL, revenue.amount * coalesce(revenue.rate, 1)) AS amount,
    if(revenue.rate IS NULL, revenue.currency, 'EUR') AS currency,
    regexp_extract(url, '//([^/]+)', 1) AS hostname, regexp_extract(url, '//[^/]+([^?]+)', 1) AS page,
    coalesce(nullif(regexp_extract(url, 'utm_source=(.*)', 1), ''), 'Direct / None') AS origin,
    if(user_agent LIKE '%iPhone%', 'Mobile', if(user_agent LIKE '%iPad%', 'Tablet', 'Desktop')) AS agent,
    time - lag(time) OVER (PARTITION BY client ORDER BY time) AS gap
FROM sent WHERE sent.name NOT IN ('identify', 'engagement');

CREATE TABLE numbered AS SELECT *, count(*) FILTER (gap > 1_800_000) OVER (PARTITION BY client ORDER BY time) AS run FROM counted;

-- A device without a login belongs to the user that another copy of its order names.
CREATE TABLE links AS
SELECT visitor, coalesce(min(user_id), min(buyer)) AS linked_user
FROM (
    SELECT *, if(order_id NOT NULL AND time = min(time) OVER copies, min(user_id) OVER copies, NULL) AS buyer
    FROM sent WINDOW copies AS (PARTITION BY order_id))
GROUP BY visitor;

-- `visit` increases in the order of visits.
CREATE TABLE visits AS
SELECT *, row_number() OVER (ORDER BY start, visitor_number) AS visit,
    if(is_lasting, if(row_number() OVER history = 1, 'new', 'returning'), '(unknown)') AS visitor_type,
    if(is_lasting, first_value(source) OVER history, '(unknown)') AS first_source
FROM (
    SELECT client, run, coalesce(linked_user, client) AS person, has_id AS is_lasting, visitor_number,
        min(time) AS start, max(time) AS finish, arg_min(agent, time) AS device,
        coalesce(arg_min(origin, time) FILTER (name = 'pageview' OR origin <> 'Direct / None'), 'Direct / None') AS source,
        arg_min(page, time) FILTER (name = 'pageview') AS entry_page
    FROM numbered
    LEFT JOIN links USING (visitor)
    LEFT JOIN read_json('visitors.json') USING (visitor)
    GROUP BY ALL
) WINDOW history AS (PARTITION BY person ORDER BY start, visitor_number);

-- `event` increases in the order of events.
CREATE TABLE seen AS
SELECT *, false AS is_engagement,
    row_number() OVER (ORDER BY time, visit, name <> 'pageview', name, page, hostname, (props->>'variant') NULLS FIRST) AS event,
    if(name = 'pageview', 'page', 'event') AS kind, if(name = 'pageview', page, name) AS point,
    CASE WHEN name = 'Signup' THEN ['Signup'] WHEN point = '/thanks' THEN ['Thanks'] ELSE [] END AS goals
FROM numbered JOIN visits USING (client, run);

-- The start of each visit, and each change of its campaign. Only a page view can return to an earlier campaign.
CREATE TABLE touch_points AS
SELECT visit, 0 AS place, NULL AS click_time, source AS touch_source FROM visits
UNION ALL
SELECT visit, event, time, origin FROM (
    SELECT visit, event, time, origin, source FROM seen WHERE origin <> 'Direct / None'
    QUALIFY name = 'pageview' OR origin <> source AND event = min(event) OVER (PARTITION BY visit, origin))
QUALIFY origin <> coalesce(lag(origin) OVER (PARTITION BY visit ORDER BY event), source);

-- The difficult situations that the generated events must contain.
CREATE VIEW situations AS UNPIVOT (
    SELECT
        count_if(a.visit = b.visit AND a.time = b.time AND a.point <> b.point) AS "equal times in a visit",
        count_if(a.visit <> b.visit AND a.time = b.time AND a.start <> b.start) AS "equal times on two devices",
        count_if(a.visit <> b.visit AND a.start = b.start) AS "visits with equal starts",
        count_if(a.visit = b.visit AND a.point = b.point AND a.event + 1 = b.event) AS "repeated steps",
        count_if(b.time - a.time = 60_000) AS "events on the boundary of a window",
        count_if(b.time - a.time = 60_001) AS "events just outside a window",
        count_if(b.is_purchase AND b.time - a.start = 86_400_000) AS "touches on the boundary of the look-back",
        count_if(a.time = midnight(local_time(a.time)::DATE)) AS "events on the boundary of a day",
        count_if(local_time(a.start)::DATE <> local_time(a.finish)::DATE) AS "visits across midnight",
        count_if(hour(local_time(a.time - a.gap)) = 1 AND hour(local_time(a.time)) = 3 AND a.time > a.start) AS "visits across a skipped hour",
        count_if(a.visit = b.visit AND local_time(b.time) < local_time(a.time)) AS "visits across a repeated hour",
        count_if(a.visit = b.visit AND a.user_id IS NULL AND b.user_id NOT NULL) AS "logins during a visit",
        count_if(NOT a.has_id AND b.is_purchase) AS "buyers without ids",
        count_if(a.visit = b.visit AND b.origin NOT IN ('Direct / None', b.source)) AS "clicks during a visit",
        count_if(b.is_repeat) AS "repeated orders",
        count_if(b.is_purchase AND b.name <> 'purchase') AS "purchases that are not orders",
        count_if(a.is_purchase AND b.is_purchase AND a.currency <> b.currency) AS "buyers with two currencies",
        count_if(b.time - a.time > 30 * 86_400_000::BIGINT AND b.time > epoch_ms(now()) - 1_800_000) AS "people with stored and open visits"
    FROM seen a JOIN seen b ON a.person = b.person AND a.event < b.event
) ON COLUMNS(*) INTO NAME situation VALUE occurrences;

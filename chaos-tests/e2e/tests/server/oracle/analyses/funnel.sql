candidates AS (
    SELECT *, $steps AS fills, $dimension AS label, $sequence AS sequence, row_number() OVER (PARTITION BY $sequence ORDER BY event) AS place
    FROM (SELECT seen.*, visit IN (FROM matching) AND time < until_ms AS may_begin FROM seen, period WHERE time >= from_ms)),
steps AS (SELECT range AS step FROM range($count)),
reached(attempt, sequence, began, step, place, event, time, seconds) AS (
    SELECT event, sequence, time, 0, place, event, time, NULL::DOUBLE FROM candidates WHERE fills[1] AND may_begin
    UNION ALL
    SELECT attempt, r.sequence, began, step + 1, min(c.place), min(c.event), min(c.time), min(c.time - r.time) / 1000
    FROM reached r JOIN candidates c ON c.sequence = r.sequence AND c.place > r.place
    WHERE fills[step + 2] AND coalesce(c.time - began <= 1000::BIGINT * $within_seconds, true) AND (NOT $consecutive OR c.place = r.place + 1)
    GROUP BY attempt, r.sequence, began, step),
attempts AS (
    SELECT attempt, person, label, began, max(step) AS furthest FROM reached JOIN candidates c ON c.event = attempt GROUP BY ALL),
-- Whether such an attempt is open or dropped depends on the time of the request.
timing AS (SELECT coalesce(max(began) + 1000::BIGINT * $within_seconds > epoch_ms(now()), false) AS may_be_open FROM attempts),
-- The rows without a value are those of the whole funnel.
passed AS (
    SELECT value, step, seconds, event, visit, point, step = furthest AND step + 1 < $count AS is_dropped
    FROM (
        FROM (SELECT *, NULL AS value FROM attempts UNION ALL SELECT *, label FROM attempts WHERE label NOT NULL)
        QUALIFY row_number() OVER (PARTITION BY value, person ORDER BY furthest DESC, attempt) = 1)
    JOIN reached USING (attempt) JOIN seen USING (event)),
exits AS (
    SELECT step, kind, name, count(*) AS visitors FROM (
        SELECT step, p.event, arg_min(later.kind, later.event) AS kind, arg_min(later.point, later.event) AS name
        FROM passed p JOIN seen later ON later.visit = p.visit AND later.event > p.event AND later.point <> p.point
        WHERE is_dropped AND value IS NULL GROUP BY ALL)
    GROUP BY ALL),
totals AS (
    SELECT *, percent(visitors, max(visitors) OVER ()) AS conversion_rate, percent(visitors, lag(visitors) OVER (ORDER BY step)) AS step_rate
    FROM (
        SELECT step, count(event) AS visitors, median(seconds) AS median_seconds, avg(seconds) AS mean_seconds, count(*) FILTER (is_dropped) AS dropped
        FROM steps LEFT JOIN (FROM passed WHERE value IS NULL) USING (step) GROUP BY step)
    LEFT JOIN (
        SELECT step, sum(visitors) AS stayed, list(struct_pack(kind, name, visitors) ORDER BY visitors DESC, kind DESC, name)[:5] AS went_to
        FROM exits GROUP BY step) USING (step)),
breakdown AS (
    SELECT label, list(people ORDER BY step) AS visitors FROM (
        SELECT label, step, count(DISTINCT person) FILTER (furthest >= step) AS people FROM attempts, steps WHERE label NOT NULL GROUP BY ALL)
    GROUP BY label),
trend AS (
    SELECT bucket, label, list(people ORDER BY step) AS visitors FROM (
        SELECT bucket, buckets.label, step, count(DISTINCT person) FILTER (furthest >= step) AS people
        FROM buckets LEFT JOIN attempts ON began >= from_ms AND began < until_ms, steps WHERE $has_trend GROUP BY ALL)
    GROUP BY bucket, label),
result AS (
    SELECT
        (SELECT list(struct_pack(visitors, conversion_rate, step_rate, median_seconds, mean_seconds, dropped,
            left_site := dropped - coalesce(stayed, 0), went_to) ORDER BY step) FROM totals) AS steps,
        (FROM timing) AS may_be_open,
        (SELECT list(b ORDER BY visitors[1] DESC, label)[:$limit] FROM breakdown b) AS breakdown,
        (SELECT list(struct_pack(label, visitors) ORDER BY bucket) FROM trend t) AS trend),
cells AS (
    SELECT to_json(struct_pack(step, dropped, value)) AS cell, visit
    FROM passed, (VALUES (false), (true)) choices(dropped), timing WHERE is_dropped AND NOT may_be_open OR NOT dropped)

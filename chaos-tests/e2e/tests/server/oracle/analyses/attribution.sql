conversions AS (SELECT event, person, visit AS own, time, amount, currency FROM in_period WHERE is_matching AND ($conversion)),
paths AS (
    SELECT event, own, amount, currency, visits.* REPLACE (touch_source AS source),
        row_number() OVER (PARTITION BY event ORDER BY visits.visit, place) AS touch
    FROM conversions JOIN visits USING (person) JOIN touch_points ON touch_points.visit = visits.visit
    WHERE (visits.visit = own OR visits.visit < own AND time - start <= 86_400_000::BIGINT * $lookback_days)
        AND coalesce(click_time <= time, true)),
touches AS (
    SELECT event, visit, touch, amount, currency, $dimension AS label,
        unnest(['first_touch', 'last_touch', 'last_non_direct', 'linear']) AS model,
        unnest([
            (touch = 1)::DOUBLE,
            (touch = max(touch) OVER path)::DOUBLE,
            (touch = coalesce(max(touch) FILTER (source <> 'Direct / None') OVER path, max(touch) OVER path))::DOUBLE,
            1 / count(*) OVER path]) AS share
    FROM paths
    WINDOW path AS (PARTITION BY event)),
credits AS (
    SELECT label,
        any_value(credit) FILTER (model = 'first_touch') AS first_touch, any_value(credit) FILTER (model = 'last_touch') AS last_touch,
        any_value(credit) FILTER (model = 'last_non_direct') AS last_non_direct, any_value(credit) FILTER (model = 'linear') AS linear
    FROM (
        SELECT label, model, {conversions: sum(share), revenue: money(amount * nullif(share, 0), currency)} AS credit
        FROM touches GROUP BY label, model)
    GROUP BY label),
result AS (
    SELECT
        (SELECT list(c ORDER BY round(linear.conversions, 6) DESC, label)[:$limit] FROM credits c) AS rows,
        (SELECT {conversions: count(*), revenue: money(amount, currency)} FROM conversions) AS total,
        (SELECT count(DISTINCT event) FROM touches WHERE touch > 1) AS multi_touch_conversions),
cells AS (SELECT to_json({model: model, value: label}) AS cell, visit FROM touches WHERE share > 0)

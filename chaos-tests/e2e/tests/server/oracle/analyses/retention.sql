activity AS (
    SELECT person, has_id, visit, event, bucket, $dimension AS value
    FROM seen LEFT JOIN buckets ON time >= from_ms AND time < until_ms WHERE $activity),
firsts AS (
    FROM (FROM activity QUALIFY event = min(event) OVER (PARTITION BY person)) WHERE bucket NOT NULL AND visit IN (FROM matching)),
-- Each person is in a cohort, in the total, and in a row of the breakdown.
members AS (
    FROM (
        SELECT person, bucket, unnest(['cohort', 'total', 'value']) AS part, unnest([buckets.label, '', value]) AS label,
            unnest([bucket, 0, 0]) AS earliest
        FROM firsts JOIN buckets USING (bucket) WHERE has_id)
    WHERE label NOT NULL),
returns AS (
    SELECT person, activity.bucket - firsts.bucket AS later, arg_min(activity.visit, activity.event) AS visit
    FROM firsts JOIN activity USING (person) WHERE activity.bucket NOT NULL GROUP BY ALL),
groups AS (
    SELECT 'cohort' AS part, label, bucket AS earliest FROM buckets
    UNION SELECT 'total', '', 0
    UNION SELECT part, label, 0 FROM members WHERE part = 'value'),
curves AS (
    SELECT part, label, earliest, list(returned ORDER BY later) AS returned, list(eligible ORDER BY later) AS eligible FROM (
        SELECT part, label, earliest, later, count(visit) AS returned, count(*) FILTER (bucket + later < intervals) AS eligible
        FROM groups JOIN (SELECT bucket AS later, count(*) OVER () AS intervals FROM buckets) ON earliest + later < intervals
        LEFT JOIN members USING (part, label, earliest) LEFT JOIN returns USING (person, later) GROUP BY ALL)
    GROUP BY ALL),
purchases AS (SELECT person, amount, currency, row_number() OVER (PARTITION BY person) AS number FROM in_period WHERE is_purchase),
sums AS (
    SELECT part, label, earliest, count(DISTINCT person) AS people, count(*) FILTER (number = 1) AS customers,
        count(*) FILTER (number = 2) AS repeat_customers, count(number) AS purchases, money(amount, currency) AS revenue
    FROM groups LEFT JOIN members USING (part, label, earliest) LEFT JOIN purchases USING (person) GROUP BY part, label, earliest),
result AS (
    SELECT list(line ORDER BY earliest) FILTER (part = 'cohort') AS cohorts,
        (list(line ORDER BY people DESC, label) FILTER (part = 'value'))[:$limit] AS breakdown,
        any_value(line) FILTER (part = 'total') AS total,
        (SELECT count(*) FROM firsts WHERE NOT has_id) AS unidentified
    FROM (
        SELECT *, struct_pack(label, people, returned, eligible, customers, repeat_customers, purchases, revenue,
            revenue_per_customer := {EUR: revenue.EUR / customers, JPY: revenue.JPY / customers}) AS line
        FROM sums JOIN curves USING (part, label, earliest))),
cells AS (
    SELECT to_json({cohort: if(part = 'cohort', label, NULL), value: if(part = 'value', label, NULL), 'offset': later}) AS cell, visit
    FROM members JOIN returns USING (person)
    -- The two cohorts of a repeated hour have the same label, so a cell cannot select one of them.
    WHERE label NOT IN (SELECT label FROM buckets GROUP BY label HAVING count(*) > 1))

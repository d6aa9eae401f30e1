-- The frame of every analysis. The inserted tables end with `result`, the expected response, and `cells`, the visits behind each number.
WITH RECURSIVE
period AS (SELECT midnight(DATE '$first') AS from_ms, midnight(DATE '$last' + 1) AS until_ms),
matching AS (SELECT DISTINCT visit FROM seen WHERE $filters),
in_period AS (SELECT seen.*, visit IN (FROM matching) AS is_matching FROM seen, period WHERE time >= from_ms AND time < until_ms),
buckets AS (
    SELECT min(ms) AS from_ms, max(ms) + 3_600_000 AS until_ms, row_number() OVER (ORDER BY min(ms)) - 1 AS bucket,
        strftime(local_time(min(ms)), CASE '$interval' WHEN 'hour' THEN '%Y-%m-%d %H:00:00' WHEN 'month' THEN '%Y-%m-01' ELSE '%Y-%m-%d' END) AS label
    FROM (SELECT unnest(range(from_ms, until_ms, 3_600_000)) AS ms FROM period)
    GROUP BY date_trunc('$interval', local_time(ms)), if('$interval' = 'hour', ms, 0)),
$analysis
SELECT to_json({
    result: (SELECT result FROM result),
    cell: (
        SELECT {fields: cell, visits: {total_visits: count(*), total_visitors: count(DISTINCT client), starts: list(start ORDER BY start DESC)[:20]}}
        FROM (SELECT DISTINCT * FROM cells) JOIN visits USING (visit) GROUP BY cell ORDER BY hash(cell || '$salt') LIMIT 1)})

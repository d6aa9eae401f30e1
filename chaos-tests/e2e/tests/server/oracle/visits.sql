-- Derives visits from raw events as defined in ops/docs/definitions.md, independently of the product's code.
--
-- sites.json, goals.json and events.json are JSON Lines files. Events have the format that `ringtail subscribe` prints.

-- Division by zero gives null.
SET ieee_floating_point_ops = false;
SET error_on_division_by_zero = false;

CREATE TABLE site AS FROM read_json('sites.json', columns = {site: 'VARCHAR', offset_ms: 'BIGINT'});
-- A page goal is given as a regular expression.
CREATE TABLE goal AS FROM read_json('goals.json', columns = {goal: 'VARCHAR', event: 'VARCHAR', page: 'VARCHAR'});

CREATE TABLE raw_event AS
SELECT
    row_number() OVER () AS event, site, offset_ms, epoch_ms(time) AS time_ms, visitor, name, interactive,
    name = 'engagement' AS is_engagement, coalesce(engaged_ms, 0) AS engaged_ms, scroll_depth,
    coalesce(props, '{}') AS props, revenue.amount::DOUBLE AS amount, revenue.currency AS currency, page, hostname,
    coalesce(referrer, 'Direct / None') AS referrer, coalesce(source, 'Direct / None') AS source,
    coalesce(channel, 'Direct') AS channel,
    coalesce(utm_source, '(not set)') AS utm_source, coalesce(utm_medium, '(not set)') AS utm_medium,
    coalesce(utm_campaign, '(not set)') AS utm_campaign, coalesce(utm_content, '(not set)') AS utm_content,
    coalesce(utm_term, '(not set)') AS utm_term,
    coalesce(country, '(not set)') AS country, coalesce(country_name, '(not set)') AS country_name,
    coalesce(region, '(not set)') AS region, coalesce(city, '(not set)') AS city,
    coalesce(browser, '(not set)') AS browser, coalesce(browser_version, '(not set)') AS browser_version,
    coalesce(os, '(not set)') AS os, coalesce(os_version, '(not set)') AS os_version,
    coalesce(device, '(not set)') AS device, coalesce(screen, '(not set)') AS screen,
    coalesce(language, '(not set)') AS language
FROM read_json('events.json', columns = {
    site: 'VARCHAR', time: 'TIMESTAMP', visitor: 'VARCHAR', name: 'VARCHAR', interactive: 'BOOLEAN',
    engaged_ms: 'BIGINT', scroll_depth: 'BIGINT', props: 'JSON', revenue: 'STRUCT(amount VARCHAR, currency VARCHAR)',
    page: 'VARCHAR', hostname: 'VARCHAR', referrer: 'VARCHAR', source: 'VARCHAR', channel: 'VARCHAR',
    utm_source: 'VARCHAR', utm_medium: 'VARCHAR', utm_campaign: 'VARCHAR', utm_content: 'VARCHAR', utm_term: 'VARCHAR',
    country: 'VARCHAR', country_name: 'VARCHAR', region: 'VARCHAR', city: 'VARCHAR', browser: 'VARCHAR',
    browser_version: 'VARCHAR', os: 'VARCHAR', os_version: 'VARCHAR', device: 'VARCHAR', screen: 'VARCHAR', language: 'VARCHAR'})
JOIN site USING (site);

-- A run has no gap of more than 30 minutes. An engagement event is sent at its end but counts from its start.
CREATE TABLE run AS
SELECT *, count_if(before_ms IS NULL OR begin_ms - before_ms > 1_800_000) OVER in_order AS run
FROM (
    SELECT *, max(time_ms) OVER (in_order ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS before_ms
    FROM (SELECT *, if(is_engagement, time_ms - engaged_ms, time_ms) AS begin_ms FROM raw_event)
    WINDOW in_order AS (PARTITION BY site, visitor ORDER BY begin_ms, time_ms, event))
WINDOW in_order AS (PARTITION BY site, visitor ORDER BY begin_ms, time_ms, event);

-- An engagement that crosses an hour boundary is split between the hours.
CREATE TABLE part AS
SELECT
    row_number() OVER () AS part, event, site, visitor, run, name, page, is_engagement, interactive,
    NOT is_engagement AND (name = 'pageview' OR source <> 'Direct / None') AS knows_source,
    NOT is_engagement AND (name = 'pageview' OR country <> '(not set)') AS knows_place,
    least(time_ms, end_ms - 1) AS time_ms,
    if(is_engagement, least(time_ms, end_ms) - greatest(begin_ms, end_ms - 3_600_000), 0) AS engaged_ms,
    if(time_ms < end_ms, scroll_depth, NULL) AS scroll_depth,
    -- A new visit starts after 24 local hours.
    (hour - min(hour) OVER (PARTITION BY site, visitor, run)) // 24 AS leg
FROM (
    SELECT *, (hour + 1) * 3_600_000 - offset_ms AS end_ms
    FROM (
        SELECT *, unnest(range((begin_ms + offset_ms) // 3_600_000, (time_ms + offset_ms) // 3_600_000 + 1)) AS hour
        FROM run));

CREATE TABLE goals_met AS
SELECT raw_event.event, list(goal.goal) AS goals
FROM raw_event JOIN goal ON raw_event.name = goal.event OR raw_event.name = 'pageview' AND regexp_full_match(raw_event.page, goal.page)
GROUP BY raw_event.event;

-- A run with only engagement events is not a visit.
CREATE TABLE visit AS
SELECT
    row_number() OVER () AS visit, site, visitor, run, leg,
    min(time_ms) FILTER (NOT is_engagement) AS first_ms,
    arg_min(event, time_ms) FILTER (NOT is_engagement) AS first_event,
    coalesce(arg_min(event, time_ms) FILTER (knows_source), first_event) AS source_event,
    coalesce(arg_min(event, time_ms) FILTER (knows_place), first_event) AS place_event,
    arg_min(event, time_ms) FILTER (name = 'pageview') AS entry_event,
    arg_max(event, time_ms) FILTER (name = 'pageview') AS exit_event,
    max(time_ms) - first_ms AS duration_ms,
    count_if(name = 'pageview') AS pageviews,
    pageviews = 1 AND count_if(interactive AND name NOT IN ('pageview', 'engagement')) = 0 AS is_bounce,
    coalesce(nullif(sum(engaged_ms), 0), duration_ms) >= 10_000 OR pageviews >= 2 OR count(goals) > 0 AS is_engaged
FROM part LEFT JOIN goals_met USING (event)
GROUP BY ALL HAVING first_ms IS NOT NULL;

-- Each event, joined with the attributes of its visit.
CREATE TABLE seen AS
SELECT
    part.part, visit.*, part.time_ms, part.is_engagement, raw_event.name, raw_event.page, raw_event.hostname, raw_event.props, raw_event.amount,
    raw_event.currency, coalesce(goals, []) AS goals,
    entry.page AS entry_page, entry.hostname AS entry_hostname, exit.page AS exit_page, exit.hostname AS exit_hostname,
    first.browser, first.browser_version, first.os, first.os_version, first.device, first.screen, first.language,
    arrival.referrer, arrival.source, arrival.channel,
    arrival.utm_source, arrival.utm_medium, arrival.utm_campaign, arrival.utm_content, arrival.utm_term,
    place.country, place.country_name, place.region, place.city
FROM part
JOIN visit USING (site, visitor, run, leg)
JOIN raw_event USING (event)
JOIN raw_event AS first ON first.event = first_event
JOIN raw_event AS arrival ON arrival.event = source_event
JOIN raw_event AS place ON place.event = place_event
LEFT JOIN raw_event AS entry ON entry.event = entry_event
LEFT JOIN raw_event AS exit ON exit.event = exit_event
LEFT JOIN goals_met ON goals_met.event = part.event;

-- Each engagement, with the event that filters use for it: the latest view of its page, else the next view, else
-- itself.
CREATE TABLE reading AS
SELECT
    read.part AS reading, read.time_ms AS read_ms, part.engaged_ms, part.scroll_depth,
    coalesce(arg_max(view.part, view.time_ms) FILTER (view.time_ms <= read.time_ms),
             arg_min(view.part, view.time_ms), read.part) AS part
FROM seen AS read
JOIN part USING (part)
LEFT JOIN seen AS view ON view.visit = read.visit AND view.page = read.page AND view.name = 'pageview'
WHERE read.is_engagement
GROUP BY read.part, read.time_ms, part.engaged_ms, part.scroll_depth;

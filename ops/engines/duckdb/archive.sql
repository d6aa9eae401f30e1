-- The archive as tables of DuckDB:
--
--   ringtail archive ls --paths > archive.paths
--   duckdb -init ops/engines/duckdb/archive.sql
--
-- For a ring, gather the paths of nodes that have all groups between them. For a bucket DuckDB has to know its keys:
-- ops/docs/archive.md says how. `site` is the id that `ringtail site list` shows.

-- An object that several nodes list is taken once.
CREATE TEMP TABLE archive_objects AS
SELECT DISTINCT ON (name) regexp_extract(path, '/v1/table=.*') AS name, path
FROM read_csv('archive.paths', header = false, delim = '\t', columns = {'path': 'VARCHAR'});

SET VARIABLE event_files = (SELECT list(path ORDER BY name) FROM archive_objects WHERE name LIKE '/v1/table=events/%');
SET VARIABLE visit_files = (SELECT list(path ORDER BY name) FROM archive_objects WHERE name LIKE '/v1/table=visits/%');

-- A young archive has no events, and for some hours no visits: these tables stand for them.
CREATE TEMP TABLE no_events (
    site UBIGINT, time_ms BIGINT, client_time_ms BIGINT, stamp_ms BIGINT, log_index UBIGINT, slice UINTEGER,
    slice_offset UINTEGER, verdict VARCHAR, drop_reason VARCHAR, stored_drop_reason VARCHAR, rule_version UTINYINT,
    event_id BLOB, visitor UBIGINT, visitor_previous UBIGINT, name VARCHAR, page VARCHAR, hostname VARCHAR,
    browser VARCHAR, browser_version VARCHAR, os VARCHAR, os_version VARCHAR, device VARCHAR, screen VARCHAR,
    language VARCHAR, raw_user_agent VARCHAR, country VARCHAR, region VARCHAR, city VARCHAR, referrer VARCHAR,
    source VARCHAR, channel VARCHAR, utm_source VARCHAR, utm_medium VARCHAR, utm_campaign VARCHAR,
    utm_content VARCHAR, utm_term VARCHAR, raw_referrer VARCHAR, interactive BOOLEAN, flags UINTEGER,
    scroll_depth UINTEGER, engaged_ms UINTEGER, revenue_micros BIGINT, currency VARCHAR, user_id VARCHAR,
    props MAP(VARCHAR, VARCHAR), import_source VARCHAR, import_line UBIGINT
);
CREATE TEMP TABLE no_visits (
    site UBIGINT, hour_ms BIGINT, log_index UBIGINT, generation UINTEGER, visitor UBIGINT, first_ms BIGINT,
    last_ms BIGINT, events UINTEGER, pageviews UINTEGER, engaged_ms UBIGINT, entry_page VARCHAR, exit_page VARCHAR,
    referrer VARCHAR, source VARCHAR, channel VARCHAR, utm_source VARCHAR, utm_medium VARCHAR, utm_campaign VARCHAR,
    utm_content VARCHAR, utm_term VARCHAR, country VARCHAR, region VARCHAR, city VARCHAR, browser VARCHAR,
    browser_version VARCHAR, os VARCHAR, os_version VARCHAR, device VARCHAR, screen VARCHAR, language VARCHAR,
    visit_events UINTEGER, visit_pageviews UINTEGER, visit_duration_ms UBIGINT, is_bounce BOOLEAN,
    is_engaged BOOLEAN
);

-- Every stored event, also duplicates and those kept with a drop reason.
CREATE TEMP VIEW stored_events AS
FROM query(if(getvariable('event_files') IS NULL, 'FROM no_events',
              'FROM read_parquet(getvariable(''event_files''), hive_partitioning = false)'));

-- Those that count.
CREATE TEMP VIEW events AS
SELECT * FROM stored_events WHERE verdict IN ('accepted', 'late');

CREATE TEMP VIEW stored_visits AS
FROM query(if(getvariable('visit_files') IS NULL, 'FROM no_visits',
              'FROM read_parquet(getvariable(''visit_files''), hive_partitioning = false)'));

-- A visit's part in each of its hours. What was said last of an hour counts; a row without visitor says that it has none.
CREATE TEMP VIEW visits AS
SELECT * EXCLUDE (newest)
FROM (SELECT *, max(log_index) OVER (PARTITION BY site, generation, hour_ms) AS newest FROM stored_visits)
WHERE log_index = newest AND visitor IS NOT NULL;

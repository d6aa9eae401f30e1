-- Creates DuckDB views of the archive:
--
--   ringtail archive ls --paths > archive.paths
--   duckdb -init ops/engines/duckdb/archive.sql
--
-- For a ring, concatenate the paths from enough nodes to cover all groups. For an S3 archive, DuckDB needs credentials;
-- see ops/docs/sql.md. The `site` column holds the ID that `ringtail site list` shows.

-- An object listed by several nodes is included once.
CREATE TEMP TABLE archive_objects AS
SELECT DISTINCT ON (name) regexp_extract(path, '/v1/table=.*') AS name, path
FROM read_csv('archive.paths', header = false, delim = '\t', columns = {'path': 'VARCHAR'});

SET VARIABLE event_files = (SELECT list(path ORDER BY name) FROM archive_objects WHERE name LIKE '/v1/table=events/%');
SET VARIABLE visit_files = (SELECT list(path ORDER BY name) FROM archive_objects WHERE name LIKE '/v1/table=visits/%');

-- A new archive has no event objects, and no visit objects for some hours. These empty tables replace them.
CREATE TEMP TABLE no_events (
    site UBIGINT, time_ms BIGINT, client_time_ms BIGINT, stamp_ms BIGINT, log_index UBIGINT, slice UINTEGER,
    slice_offset UINTEGER, verdict VARCHAR, drop_reason VARCHAR, stored_drop_reason VARCHAR, rule_version UTINYINT,
    event_id BLOB, visitor UBIGINT, visitor_previous UBIGINT, name VARCHAR, page VARCHAR, hostname VARCHAR,
    browser VARCHAR, browser_version VARCHAR, os VARCHAR, os_version VARCHAR, device VARCHAR, screen VARCHAR,
    language VARCHAR, raw_user_agent VARCHAR, country VARCHAR, region VARCHAR, city VARCHAR, referrer VARCHAR,
    source VARCHAR, channel VARCHAR, utm_source VARCHAR, utm_medium VARCHAR, utm_campaign VARCHAR,
    utm_content VARCHAR, utm_term VARCHAR, raw_referrer VARCHAR, interactive BOOLEAN, flags UINTEGER,
    scroll_depth UINTEGER, engaged_ms UINTEGER, revenue_micros BIGINT, currency VARCHAR, user_id VARCHAR,
    props MAP(VARCHAR, VARCHAR), import_source VARCHAR, import_line UBIGINT, extras VARCHAR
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

-- All stored events, including duplicates and dropped events. Only some objects have the column `extras`.
CREATE TEMP VIEW stored_events AS
FROM query(if(getvariable('event_files') IS NULL, 'FROM no_events',
              'FROM no_events UNION ALL BY NAME
               FROM read_parquet(getvariable(''event_files''), hive_partitioning = false, union_by_name = true)'));

-- The events that count in reports.
CREATE TEMP VIEW events AS
SELECT * FROM stored_events WHERE verdict IN ('accepted', 'late');

CREATE TEMP VIEW stored_visits AS
FROM query(if(getvariable('visit_files') IS NULL, 'FROM no_visits',
              'FROM read_parquet(getvariable(''visit_files''), hive_partitioning = false)'));

-- One row for each hour of each visit. Only the latest version of an hour counts. A row without a visitor marks an hour
-- without visits.
CREATE TEMP VIEW visits AS
SELECT * EXCLUDE (newest)
FROM (SELECT *, max(log_index) OVER (PARTITION BY site, generation, hour_ms) AS newest FROM stored_visits)
WHERE log_index = newest AND visitor IS NOT NULL;

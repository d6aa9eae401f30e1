anchors AS (SELECT visit, min(event) AS anchor FROM in_period WHERE is_matching AND ($point) GROUP BY visit),
placed AS (
    SELECT *, count(*) FILTER (is_new) OVER (PARTITION BY visit ORDER BY event) AS place FROM (
        SELECT *, point IS DISTINCT FROM lag(point) OVER (PARTITION BY visit ORDER BY event) AS is_new
        FROM in_period JOIN anchors USING (visit) WHERE $only OR event = anchor)),
steps AS (
    SELECT DISTINCT visit, kind, point, place - max(place) FILTER (event = anchor) OVER (PARTITION BY visit) AS depth,
        place = 1 AS is_entry, place = max(place) OVER (PARTITION BY visit) AS is_exit
    FROM placed),
ranked AS (
    SELECT depth, kind, point, least(row_number() OVER (PARTITION BY depth ORDER BY count(*) DESC, kind DESC, point), $limit + 1) AS rank
    FROM steps WHERE depth BETWEEN -$before AND $after GROUP BY depth, kind, point),
passes AS (
    SELECT visit, depth, is_entry, is_exit, if(rank <= $limit, {kind: kind, name: point}, NULL) AS point,
        dense_rank() OVER (ORDER BY depth, rank) - 1 AS node
    FROM steps JOIN ranked USING (depth, kind, point)),
nodes AS (SELECT node, depth, point, count(*) AS visits, count_if(is_entry) AS entries, count_if(is_exit) AS exits FROM passes GROUP BY ALL),
links AS (
    SELECT a.node AS "from", b.node AS "to", count(*) AS visits
    FROM passes a JOIN passes b ON a.visit = b.visit AND a.depth + 1 = b.depth GROUP BY ALL),
result AS (
    SELECT
        (SELECT count(*) FROM anchors) AS visits,
        (SELECT list(struct_pack(depth, point, visits, entries, exits) ORDER BY node) FROM nodes) AS nodes,
        (SELECT list(l ORDER BY "from", "to") FROM links l) AS links),
cells AS (SELECT to_json(struct_pack(depth, point)) AS cell, visit FROM passes)

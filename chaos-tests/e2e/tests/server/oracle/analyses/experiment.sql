exposed AS (
    SELECT person, min(variant) AS label, count(DISTINCT variant) > 1 AS is_mixed, min(time) AS since, arg_min(visit, event) AS first_visit
    FROM (SELECT *, props->>'variant' AS variant FROM in_period) WHERE is_matching AND variant NOT NULL GROUP BY person),
outcomes AS (
    SELECT exposed.*, event, visit, amount, currency
    FROM exposed LEFT JOIN (FROM in_period WHERE $conversion) c ON c.person = exposed.person AND time >= since WHERE NOT is_mixed),
variants AS (
    SELECT *, percent(conversions, visitors) AS rate, row_number() OVER (ORDER BY label <> '$control', label) AS rank,
        -- The normal quantiles for one and for two comparisons at 5% together.
        if(count(*) OVER () > 2, 2.241402728, 1.959963985)::DOUBLE AS z,
        rate - wilson(conversions, visitors, -z) AS below, wilson(conversions, visitors, z) - rate AS above
    FROM (
        SELECT label, count(DISTINCT person) AS visitors, count(DISTINCT person) FILTER (event NOT NULL) AS conversions,
            money(amount, currency) AS revenue
        FROM outcomes GROUP BY label)),
compared AS (
    SELECT v.*, v.rate - control.rate AS value,
        value - sqrt(v.below ** 2 + control.above ** 2) AS low, value + sqrt(v.above ** 2 + control.below ** 2) AS high
    FROM variants v LEFT JOIN variants control ON control.rank = 1 AND v.rank > 1 AND (control.label = '$control' OR NOT $has_control)),
result AS (
    SELECT
        list(struct_pack(label, visitors, conversions, revenue,
            rate := {value: rate, low: wilson(conversions, visitors, -1.959963985e0), high: wilson(conversions, visitors, 1.959963985e0)},
            difference := if(value NOT NULL, struct_pack(value, low, high), NULL),
            is_significant := coalesce(low > 0 OR high < 0, false)) ORDER BY rank) AS variants,
        (SELECT count(*) FROM exposed WHERE is_mixed) AS mixed_visitors
    FROM compared),
cells AS (
    SELECT to_json({value: label, converted: false}) AS cell, first_visit AS visit FROM outcomes
    UNION ALL
    SELECT to_json({value: label, converted: true}), arg_min(visit, event) FROM outcomes WHERE event NOT NULL GROUP BY person, label)

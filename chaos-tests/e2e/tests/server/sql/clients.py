"""Queries a node with Python SQL clients, and prints the results as JSON.

Usage: clients.py ENVIRONMENT CLIENT. PGHOST, PGPORT, PGPASSWORD and RINGTAIL_GRPC identify the node.
"""
import datetime
import decimal
import json
import os
import sys

here = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(here, "../../../../../storage/archive/tests/duckdb"))

import environment

environment.ensure(
    sys.argv[1],
    "psycopg[binary]==3.3.11 psycopg2-binary==2.9.13 SQLAlchemy==2.1.10 "
    "adbc-driver-flightsql==1.13.0 pyarrow==27.0.0 pandas==3.1.2 pgcli==4.7.1",
)

SITE = "semicomplete.com"
SHOP = "shop.test"
SECOND_DAY = datetime.date(2015, 5, 18)
SERIES = "SELECT day, visitors FROM metrics WHERE site = {} AND day >= {} ORDER BY day"
SALE = "SELECT time, revenue, props ->> 'plan', page FROM events WHERE site = {} AND revenue > {} ORDER BY time LIMIT {}"


def with_psycopg():
    import psycopg

    with psycopg.connect("dbname=ringtail user=anyone") as connection:
        series = SERIES.format("%s", "%s")
        # From the sixth execution on, psycopg prepares the statement.
        results = [connection.execute(series, (SITE, SECOND_DAY), binary=run % 2).fetchall() for run in range(12)]
        assert all(result == results[0] for result in results), results
        try:
            connection.execute("SELECT nothing FROM events")
            raise AssertionError("a query with an unknown column succeeded")
        except psycopg.ProgrammingError:
            connection.rollback()
        sale = connection.execute(SALE.format("%s", "%s", "%s"), (SHOP, decimal.Decimal("0.5"), 1)).fetchone()
        assert [type(value) for value in sale] == [datetime.datetime, decimal.Decimal, str, str], sale
        listed = "SELECT count(*) FROM events WHERE site = ANY(%s) AND time < %s"
        until = datetime.datetime(2016, 1, 1, tzinfo=datetime.UTC)
        (events,) = connection.execute(listed, ([SITE, "it's \"no\", site"], until)).fetchone()
        with connection.cursor(name="pages") as cursor:
            cursor.itersize = 500
            cursor.execute("SELECT page FROM events WHERE site = %s", (SITE,))
            assert sum(1 for _ in cursor) == events
        for number in map(decimal.Decimal, ["0.000000000000123", "-41.000000000007", "2.5E+3"]):
            for mark in ["%t", "%b"]:
                assert connection.execute(f"SELECT {mark}", (number,), prepare=True).fetchone() == (number,)
        return {"series": results[0], "events": events, "sale": [sale[0].timestamp(), float(sale[1]), *sale[2:]]}


def with_sqlalchemy():
    """Inspects the database as Superset does, with both drivers."""
    import pandas
    import sqlalchemy

    schemas = []
    for driver in ["psycopg2", "psycopg"]:
        engine = sqlalchemy.create_engine(f"postgresql+{driver}://anyone@/ringtail")
        inspector = sqlalchemy.inspect(engine)
        assert "public" in inspector.get_schema_names()
        assert inspector.get_view_names() == inspector.get_materialized_view_names() == []
        assert inspector.has_table("events") and not inspector.has_table("others")
        metrics = sqlalchemy.Table("metrics", sqlalchemy.MetaData(), autoload_with=engine)
        series = sqlalchemy.select(metrics.c.day, metrics.c.visitors).order_by(metrics.c.day)
        series = series.where(metrics.c.site == SITE, metrics.c.day >= SECOND_DAY)
        schemas.append({
            "tables": sorted(inspector.get_table_names()),
            "sites": [[column["name"], str(column["type"])] for column in inspector.get_columns("sites")],
            "series": pandas.read_sql(series, engine).values.tolist(),
        })
    assert schemas[0] == schemas[1], schemas
    return schemas[0]


def with_pgcli():
    """Runs the queries from which pgcli builds its completions."""
    from pgcli.pgexecute import PGExecute

    node = PGExecute("ringtail", "anyone", os.environ["PGPASSWORD"], os.environ["PGHOST"], os.environ["PGPORT"])
    assert list(node.datatypes()) == list(node.foreignkeys()) == []
    return {
        "tables": [table for schema, table in node.tables() if schema == "public"],
        "lower": next(it.return_type for it in node.functions() if it.func_name == "lower" and it.return_type == "text"),
    }


def with_adbc():
    from adbc_driver_flightsql import dbapi

    def connect(**options):
        return dbapi.connect(os.environ["RINGTAIL_GRPC"].replace("http:", "grpc:"), db_kwargs=options, autocommit=True)

    key = os.environ["PGPASSWORD"]
    for options in [{"username": "anyone", "password": "wrong"}, {}]:
        try:
            with connect(**options) as connection, connection.cursor() as cursor:
                cursor.execute("SELECT 1")
            raise AssertionError("a query without a valid key succeeded")
        except dbapi.Error as error:
            assert "UNAUTHENTICATED" in str(error), error
    with connect(username="anyone", password=key) as connection, connection.cursor() as cursor:
        cursor.execute(f"SELECT * FROM events WHERE site = '{SITE}'")
        frame = cursor.fetch_df()
        for marks in [("$1", "$2"), ("?", "?")]:
            cursor.execute(SERIES.format(*marks), (SHOP, SECOND_DAY))
            assert len(cursor.fetchall()) > 0
            cursor.execute(SERIES.format(*marks), (SITE, SECOND_DAY))
            series = cursor.fetchall()
        (catalog,) = connection.adbc_get_objects(depth="all").read_all().to_pylist()
        tables = [table["table_name"] for table in catalog["catalog_db_schemas"][0]["db_schema_tables"]]
        assert connection.adbc_get_info()["vendor_name"] == "Ringtail"
        for sql, expect in [
            ("SELECT * FROM read_csv('visits.csv')", "not found"),
            ("DROP TABLE events", "this database is read-only"),
            ("SELECT repeat('0123456789', 1000000000)", "would be longer"),
        ]:
            try:
                cursor.execute(sql)
                cursor.fetchall()
                raise AssertionError(f"{sql} succeeded")
            except dbapi.Error as error:
                assert expect in str(error), error
    bearer = {"adbc.flight.sql.authorization_header": f"Bearer {key}"}
    with connect(**bearer) as connection, connection.cursor() as cursor:
        cursor.execute(SALE.format("$1", "$2", "$3"), (SHOP, 0.5, 1))
        time, revenue, *texts = cursor.fetchone()
    return {"series": series, "events": len(frame), "tables": tables, "sale": [time.timestamp(), float(revenue), *texts]}


CLIENTS = {"psycopg": with_psycopg, "sqlalchemy": with_sqlalchemy, "adbc": with_adbc, "pgcli": with_pgcli}
print(json.dumps(CLIENTS[sys.argv[2]](), default=str))

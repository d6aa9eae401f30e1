#!/usr/bin/env python3
"""Runs an SQL file in a folder, then runs the queries on standard input and prints their rows as one JSON object.

    query.py VENV FOLDER FILE < {"name": "SELECT …", …}
"""
import json
import os
import sys

from environment import ensure


def main():
    venv, folder, file = sys.argv[1:]
    ensure(venv)
    import duckdb

    queries = json.load(sys.stdin)
    with open(file) as script:
        script = script.read()
    os.chdir(folder)
    connection = duckdb.connect()
    connection.execute(script)
    found = {name: connection.execute(query).fetchall() for name, query in queries.items()}
    json.dump(found, sys.stdout)


main()

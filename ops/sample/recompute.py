#!/usr/bin/env python3
"""Computes the metrics of an access log independently, with SQL over its raw lines.

The script shares no code with Ringtail. It uses Python's standard library, SQLite and the published list of crawler
patterns, and follows the definitions in ops/docs/definitions.md:

* a page view is a GET with status 2xx (except 204 to 206) or 304 whose last path segment has no extension of a static
  file (the sample log has no headers and no background requests of frameworks);
* a page is its percent-decoded path;
* a page view is from a bot if its user agent is absent, matches a crawler pattern, or is not a person in `more.txt`;
* any other page view is spam if its referrer is a listed host or one of its subdomains;
* a visitor is an address with its user agent;
* a visit ends at a gap of more than 30 minutes (and spans at most 24 hours, which this log never reaches);
* a bounce is a visit of one page view;
* a source is the host of the first page view's referrer without `www.`; an invalid host name gives no source.

Usage: recompute.py LOG CRAWLER_PATTERNS [--spam FOLDER] [--own-host HOST]…  → one JSON document on stdout
"""

import argparse
import gzip
import json
import re
import sqlite3
import sys
from datetime import datetime
from pathlib import Path
from urllib.parse import unquote, urlsplit

COMBINED = re.compile(
    r'^(?P<address>\S+) \S+ \S+ \[(?P<time>[^\]]+)\] "(?P<request>(?:[^"\\]|\\.)*)" '
    r'(?P<status>\d{3}) (?:\d+|-) "(?P<referrer>(?:[^"\\]|\\.)*)" "(?P<agent>(?:[^"\\]|\\.)*)"$'
)
HOST_NAME = re.compile(r"[a-z0-9.-]+")
STATIC_FILES = """
    7z aac apk apng appcache atom avi avif bmp bz2 cab cfg class conf cpp css csv cur deb diff dmg doc docx
    eot epub exe flac flv gem gif gz heic ico ini iso jar java jpeg jpg js json jxl less log m3u8 m4a m4s
    m4v map mid mjs mkv mobi mov mp3 mp4 mpd mpeg mpg msi odp ods odt oga ogg ogv opus otf patch pcap pdf
    pkg png ppt pptx pyc rar rpm rss rtf scss sh sql svg svgz swf tar tex tgz tif tiff torrent ts ttf txt
    vtt wasm wav webm webmanifest webp wma wmv woff woff2 xls xlsx xml xsl xz yaml yml zip zst zstd
"""
STATIC_EXTENSIONS = frozenset(STATIC_FILES.split())
GAP_SECONDS_MAX = 30 * 60
VISIT_SECONDS_MAX = 23 * 60 * 60

SCHEMA = """
create table request (
    line integer primary key,
    address text, at integer, method text, page text, extension text, status integer, referrer_host text, agent text
);
create table agent (agent text primary key, is_bot integer);

-- Each well-formed line has one outcome. The first rule that applies wins.
create view outcome as
select request.*, agent.is_bot,
    case
        when not (method = 'GET' and (status between 200 and 299 or status = 304) and status not between 204 and 206
                and is_page(extension))
            then 'not_a_pageview'
        when agent.is_bot then 'bot'
        when is_spam(referrer_host) then 'spam_referrer'
        else 'counted'
    end as outcome
from request join agent using (agent);

create table view as
select line, at, date(at, 'unixepoch') as day, strftime('%Y-%m-%d %H:00:00', at, 'unixepoch') as hour,
    page, referrer_host, address || ' ' || agent as visitor
from outcome where 0;
"""

VISITS = """
create table ordered as
select *, at - lag(at) over (partition by visitor order by at, line) as gap from view;

-- A visit is a run of page views without a gap of more than half an hour.
create table run as
select *, sum(gap is null or gap > :gap) over (partition by visitor order by at, line) as number from ordered;

create table visit as
select visitor, number, min(at) as first, max(at) as last, count(*) as pageviews,
    date(min(at), 'unixepoch') as day
from run group by visitor, number;
"""


def read_lines(path):
    opener = gzip.open if path.endswith(".gz") else open
    with opener(path, "rb") as log:
        for line in log:
            yield line.rstrip(b"\r\n").decode("utf-8", "replace")


def host_of(referrer):
    if referrer == "-":
        return ""
    host = urlsplit(referrer).hostname or ""
    return host.removeprefix("www.") if HOST_NAME.fullmatch(host) else ""


def parse(line):
    """Returns the fields of a line, or None if it is not in the combined log format."""
    match = COMBINED.match(line)
    if not match:
        return None
    parts = match["request"].split(" ")
    if len(parts) != 3:
        return None
    method, target, _protocol = parts
    at = datetime.strptime(match["time"], "%d/%b/%Y:%H:%M:%S %z")
    path = target.split("?")[0].split("#")[0]
    segment = path.rsplit("/", 1)[-1]
    extension = segment.rsplit(".", 1)[1].lower() if "." in segment else ""
    host = host_of(match["referrer"])
    return (
        match["address"], int(at.timestamp()), method, unquote(path), extension, int(match["status"]), host, match["agent"],
    )


def load(database, log):
    """Fills the `request` table. Returns the numbers of lines and of malformed lines."""
    lines = malformed = 0
    for number, line in enumerate(read_lines(log), 1):
        lines += 1
        fields = parse(line)
        if fields is None:
            malformed += 1
            continue
        database.execute("insert into request values (?, ?, ?, ?, ?, ?, ?, ?, ?)", (number, *fields))
    return lines, malformed


def mark_bots(database, patterns_path):
    with open(patterns_path, encoding="utf-8") as file:
        patterns = [re.compile(entry["pattern"]) for entry in json.load(file)]
    more = read_senders(Path(patterns_path).with_name("more.txt"))
    is_person = lambda agent: next((kind == "person" for kind, pattern in more if pattern.search(agent)), True)
    agents = [row[0] for row in database.execute("select distinct agent from request")]
    is_bot = lambda agent: agent in ("", "-") or any(pattern.search(agent) for pattern in patterns) or not is_person(agent)
    database.executemany("insert into agent values (?, ?)", [(agent, is_bot(agent)) for agent in agents])


def read_senders(path):
    """Returns the sender kinds and their patterns in order. The first match wins."""
    lines = path.read_text(encoding="utf-8").splitlines()
    rows = [line.split(" | ", 1) for line in lines if line and not line.startswith("#")]
    return [(kind, re.compile(pattern)) for kind, pattern in rows]


def read_spammers(folder):
    """Returns the hosts in spammers.json, with the additions and exemptions in more.txt applied."""
    spammers = set(json.loads((folder / "spammers.json").read_text(encoding="utf-8"))["spamReferrers"])
    for line in (folder / "more.txt").read_text(encoding="utf-8").splitlines():
        if line.startswith("-"):
            spammers.discard(line[1:])
        elif not line.startswith("#"):
            spammers.add(line)
    return spammers - {""}


def is_spam(host, spammers):
    parts = host.split(".")
    return any(".".join(parts[first:]) in spammers for first in range(len(parts)))


def sources(database, own_hosts):
    """Returns the minimum and maximum visits per referring host. Timestamps in seconds can tie for a visit's first
    view."""
    rows = database.execute(
        """
        select distinct visit.visitor, visit.number, run.referrer_host
        from visit join run using (visitor, number) where run.at = visit.first
        """
    )
    hosts_of = {}
    for visitor, number, host in rows:
        hosts_of.setdefault((visitor, number), set()).add("" if host in own_hosts else host)
    bounds = {}
    for hosts in hosts_of.values():
        for host in hosts:
            least, most = bounds.get(host, (0, 0))
            bounds[host] = (least + (len(hosts) == 1), most + 1)
    return bounds


def recompute(log, patterns, spammers, own_hosts):
    database = sqlite3.connect(":memory:")
    database.create_function("is_spam", 1, lambda host: is_spam(host, spammers), deterministic=True)
    is_page = lambda extension: extension not in STATIC_EXTENSIONS
    database.create_function("is_page", 1, is_page, deterministic=True)
    database.executescript(SCHEMA)
    lines, malformed = load(database, log)
    mark_bots(database, patterns)
    database.execute(
        """
        insert into view
        select line, at, date(at, 'unixepoch'), strftime('%Y-%m-%d %H:00:00', at, 'unixepoch'),
            page, referrer_host, address || ' ' || agent
        from outcome where outcome = 'counted'
        """
    )
    for statement in VISITS.split(";"):
        database.execute(statement, {"gap": GAP_SECONDS_MAX} if ":gap" in statement else {})
    longest = database.execute("select max(last - first) from visit").fetchone()[0] or 0
    if longest > VISIT_SECONDS_MAX:
        sys.exit(f"a visit lasts {longest} s: this script does not support splitting long visits")

    rows = lambda query: database.execute(query).fetchall()
    table = lambda query: {row[0]: (row[1] if len(row) == 2 else list(row[1:])) for row in rows(query)}
    one = lambda query: rows(query)[0][0]
    dropped = table("select outcome, count(*) from outcome where outcome != 'counted' group by outcome")
    if malformed:
        dropped["malformed"] = malformed
    return {
        "lines": lines,
        "accepted": one("select count(*) from view"),
        "dropped": dropped,
        "pageviews": one("select count(*) from view"),
        "visitors": one("select count(distinct visitor) from view"),
        "visits": one("select count(*) from visit"),
        "bounces": one("select count(*) from visit where pageviews = 1"),
        "visit_seconds": one("select sum(last - first) from visit"),
        "pageviews_by_day": table("select day, count(*) from view group by day"),
        "visitors_by_day": table("select day, count(distinct visitor) from view group by day"),
        "visits_by_day": table("select day, count(*) from visit group by day"),
        "bounces_by_day": table("select day, sum(pageviews = 1) from visit group by day"),
        "pageviews_by_hour": table("select hour, count(*) from view group by hour"),
        "visitors_by_hour": table("select hour, count(distinct visitor) from view group by hour"),
        "pageviews_by_page": table("select page, count(*) from view group by page"),
        "visits_by_source": sources(database, set(own_hosts)),
    }


def main():
    arguments = argparse.ArgumentParser(description="compute the metrics of an access log with SQL")
    arguments.add_argument("log")
    arguments.add_argument("patterns", help="crawler-user-agents.json, with more.txt in the same folder")
    arguments.add_argument("--spam", type=Path, help="folder of spammers.json and more.txt")
    arguments.add_argument("--own-host", action="append", default=[], help="a host whose referrals are internal")
    options = arguments.parse_args()
    spammers = read_spammers(options.spam) if options.spam else set()
    json.dump(recompute(options.log, options.patterns, spammers, options.own_host), sys.stdout, indent=1, sort_keys=True)
    print()


if __name__ == "__main__":
    main()

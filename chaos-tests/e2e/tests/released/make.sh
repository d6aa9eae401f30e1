#!/bin/sh
# Creates fixtures of the data that a released binary stores. Usage: make.sh BINARY FOLDER
#
# Requires curl, fallocate, GNU tar and date. Writes stopped.tar.gz, killed.tar.gz, backup.tar.gz and last-day to FOLDER.
# The node runs in /srv/ringtail, so that the fixtures contain no machine-specific paths.
set -eu
binary=$(realpath "$1")
mkdir -p "$2"
to=$(realpath "$2")
work=/srv/ringtail
mkdir "$work"
cd "$work"
node=
trap '[ -z "$node" ] || kill -9 "$node"; rm -rf "$work"' EXIT
export RINGTAIL_PARTITIONS=2 RINGTAIL_LOG=warn RINGTAIL_POSTGRES_ADDRESS=127.0.0.1:0
browser='Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0'
phone='Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Mobile/15E148 Safari/604.1'

start() { # data directory
    data=$work/$1
    mkfifo "$1.ready"
    "$binary" serve --data-dir "$data" --http 127.0.0.1:0 --grpc 127.0.0.1:0 --peer 127.0.0.1:0 >"$1.ready" &
    node=$!
    read -r ready <"$1.ready"
    http=$(echo "$ready" | sed 's/.*"http": *"\([^"]*\)".*/\1/')
    # A new ring rejects some settings until its feature level is set.
    until call_api ring | grep -q '"feature_gate": *[1-9]'; do sleep 0.1; done
}

call_api() { # path, extra curl arguments
    path=$1
    shift
    curl -sSf "http://$http/api/v1/$path" -H "Authorization: Bearer $(cat "$data/admin.token")" -H 'Content-Type: application/json' "$@"
}

ringtail() {
    "$binary" "$@" --data-dir "$data" --json >>responses
}

event() { # number, minutes ago, name, extra fields
    agent=$browser
    [ $(($1 % 3)) = 0 ] && agent=$phone
    printf '{"id": "00000000-0000-4000-8000-%012d", "time": "%s", "name": "%s", "visitor": "visitor %d", "user_id": "user %d",
        "url": "https://shop.example/%s?utm_source=news&utm_campaign=c%d", "user_agent": "%s", "ip": "192.0.43.%d",
        "language": "de-DE", "screen_width": %d%s}' "$1" "$(date -u -d "$2 minutes ago" +%FT%TZ)" "$3" $(($1 % 7)) $(($1 % 7)) \
        "$(echo 'blog/a blog/b price buy' | cut -d' ' -f$(($1 % 4 + 1)))" $(($1 % 2)) "$agent" $(($1 % 7 + 1)) $((390 + $1 % 2 * 1530)) "$4"
}

send() { # events
    call_api events -d "{\"site\": \"shop.example\", \"events\": [$1]}" >>responses
}

fill() {
    ringtail site add shop.example --timezone America/New_York --property-keys plan --visit-timeout-minutes 45
    ringtail site add old.example --timezone Europe/Berlin --archive-days 4000 --property-keys plan
    ringtail site rename old.example log.example
    ringtail goal add --site shop.example Purchase --event Buy
    ringtail goal add --site shop.example Reader --page '/blog/**'
    ringtail key add --site shop.example --scope read --name reports
    ringtail key add --scope write --name shop --expires-days 9000
    ringtail key revoke 2
    for line in '15/Dec/2026:09:00:00 +0000] "GET /a' '15/Dec/2026:09:10:00 +0000] "GET /b' '16/Dec/2026:23:50:00 +0000] "GET /a' \
        '17/Dec/2026:00:05:00 +0000] "GET /c' '18/Dec/2026:12:00:00 +0000] "GET /a'; do
        echo "192.0.2.1 - - [$line HTTP/1.1\" 200 512 \"https://www.google.com/\" \"$browser\""
        echo "192.0.2.2 - - [$line HTTP/1.1\" 200 512 \"-\" \"$phone\""
    done >access.log
    ringtail import access-log --site log.example access.log
    for number in $(seq 24); do
        more=", \"referrer\": \"https://duckduckgo.com/\", \"props\": {\"plan\": \"p$((number % 3))\"}"
        send "$(event "$number" $((3020 - number * 125)) pageview "$more"),$(event $((number + 98)) $((3000 - number * 125)) Buy \
            "$more, \"revenue\": {\"amount\": \"$number.25\", \"currency\": \"EUR\"}")"
    done
}

pack() { # folder
    # The store's journal is mostly zeros, which take no space in a sparse file.
    find "$1" -name '*.jnl' -exec fallocate --dig-holes {} +
    tar -c --sparse --sort=name --owner=0 --group=0 "$1" | gzip -9n >"$to/$1.tar.gz"
}

start killed
fill
kill -9 "$node"
wait "$node" || node=
pack killed

start stopped
fill
echo '[[pages]]
drop_prefix = "/blog"' >rules.toml
ringtail reprocess --site shop.example --rules rules.toml
ringtail reprocess switch --site shop.example
ringtail erase --site shop.example --visitor 'visitor 3'
ringtail archive seal
ringtail backup --to "file://$work/backup"
kill "$node"
wait "$node"
node=
pack stopped
pack backup
# No time zone is more than a day ahead.
date -u -d tomorrow +%F >"$to/last-day"

#!/bin/bash
# Regenerates events.txt: the events that the Debezium connector produces for before.sql and changes.sql.
# The argument is the directory of these files, which may also have a connector.properties. The default is this directory.
# Requires Java, Maven and PostgreSQL 15 or later. Run it as root.
set -euo pipefail
cd "$(dirname "$0")"
bin=$(dirname "$(ls /usr/lib/postgresql/*/bin/initdb | tail -1)")
scenario=${1:-.}
port=${PORT:-15499}
work=$(mktemp -d)
mvn -q -B validate dependency:copy-dependencies -DoutputDirectory="$work/libs"
mkdir "$work/data"; chmod 755 "$work"; chown postgres "$work/data"
as() { setpriv --reuid=postgres --regid=postgres --clear-groups "$@"; }
as "$bin/initdb" -D "$work/data" -U postgres -A trust --no-sync -E UTF8 --locale=C.UTF-8 >/dev/null
as "$bin/postgres" -D "$work/data" -p "$port" -h 127.0.0.1 -k "" -c wal_level=logical -c fsync=off >"$work/log" 2>&1 &
database=$!
java=
trap 'kill $java $database 2>/dev/null || true; wait || true; rm -rf "$work"' EXIT
sql() { "$bin/psql" -q -h 127.0.0.1 -p "$port" -U postgres -v ON_ERROR_STOP=1 "$@"; }
until "$bin/pg_isready" -q -h 127.0.0.1 -p "$port"; do sleep 0.1; done
sql -f "$scenario/before.sql"
java -cp "$work/libs/*" Events.java "$port" "$scenario/connector.properties" >"$work/events" 2>"$work/errors" &
java=$!
# settled waits until events have arrived and no more arrive for three seconds.
settled() {
	local last=0 now
	for _ in $(seq 100); do
		sleep 3
		now=$(wc -l <"$work/events")
		if ((now > $1 && now == last)); then return; fi
		last=$now
	done
	cat "$work/errors"
	exit 1
}
settled 0
rows=$(wc -l <"$work/events")
sql -f "$scenario/changes.sql" >/dev/null
settled "$rows"
cp "$work/events" "$scenario/events.txt"

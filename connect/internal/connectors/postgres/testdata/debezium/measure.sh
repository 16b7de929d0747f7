#!/bin/bash
# Compares the CPU time and memory of postgres-source, which writes to a node, with the Debezium embedded
# engine, which discards its events. Each in turn takes a snapshot of ROWS rows, then ROUNDS times as many inserts.
# LIBS is the directory of the Maven dependencies from pom.xml. MOLDAU is the binary. Run it as root.
set -euo pipefail
cd "$(dirname "$0")"
bin=$(dirname "$(ls /usr/lib/postgresql/*/bin/initdb | tail -1)")
rows=${ROWS:-300000} moldau=${MOLDAU:-../../../../../bin/moldau}
read -r port kafka controller http < <(python3 -c '
import socket
free = [socket.create_server(("127.0.0.1", 0)) for _ in range(4)]
print(*[s.getsockname()[1] for s in free])')
kafka=127.0.0.1:$kafka
work=$(mktemp -d)
mkdir "$work/data"; chmod 755 "$work"; chown postgres "$work/data"
as() { setpriv --reuid=postgres --regid=postgres --clear-groups "$@"; }
as "$bin/initdb" -D "$work/data" -U postgres -A trust --no-sync -E UTF8 --locale=C.UTF-8 >/dev/null
as "$bin/postgres" -D "$work/data" -p "$port" -h 127.0.0.1 -k "" -c wal_level=logical -c fsync=off >"$work/log" 2>&1 &
database=$!
"$moldau" start --data "$work/node" --listen "$kafka" --controller-listen "127.0.0.1:$controller" --http "127.0.0.1:$http" >"$work/node.log" 2>&1 &
node=$!
trap 'kill $node $database 2>/dev/null || true; wait || true; rm -rf "$work"' EXIT
sql() { "$bin/psql" -q -h 127.0.0.1 -p "$port" -U postgres -v ON_ERROR_STOP=1 "$@"; }
until "$bin/pg_isready" -q -h 127.0.0.1 -p "$port"; do sleep 0.1; done
sql -c "CREATE TABLE orders (id int PRIMARY KEY, customer text, at timestamptz, price numeric(10,2), note text)"
insert() { sql -c "INSERT INTO orders SELECT n, 'customer ' || n % 1000, now(), n / 100.0, repeat('x', 60) FROM generate_series($1 + 1, $1 + $rows) n"; }
cat >"$work/c.json" <<J
{"name": "orders", "config": {"connector.class": "postgres-source", "database.hostname": "127.0.0.1", "database.port": $port, "database.user": "postgres", "database.dbname": "postgres", "topic.prefix": "shop"}}
J
ours() {
	/usr/bin/env python3 - "$moldau" connect run "$work/c.json" -b "$kafka" --until-idle 10s <<'P'
import os, resource, subprocess, sys
child = subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
if child.returncode:
    sys.exit(child.stderr.decode())
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print("Moldau: %d rows per second of the processor, %d MB" % (int(os.environ["ROWS"]) / (used.ru_utime + used.ru_stime), used.ru_maxrss / 1024))
P
}
theirs() { java -cp "$LIBS/*" Count.java "$port" "$rows" "$work/offsets" 2>"$work/errors"; }
export ROWS=$rows
insert 0
echo "a snapshot of $rows rows"
ours
theirs
for round in $(seq "${ROUNDS:-2}"); do
	insert $((round * rows))
	echo "$rows inserts"
	ours
	theirs
done

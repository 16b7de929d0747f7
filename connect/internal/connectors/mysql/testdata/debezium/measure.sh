#!/bin/bash
# usage: measure.sh FLAVOR PORT
# Compares the CPU time of mysql-source, which writes to a node, with that of the Debezium embedded engine, which discards its events. Both
# convert the events to JSON with schemas. Each takes a snapshot of ROWS rows, and then reads as many inserts. MOLDAU is the binary.
cd "$(dirname "$0")"
. ./common.sh
rows=${ROWS:-300000} moldau=${MOLDAU:-../../../../../../bin/moldau}
read -r kafka controller http < <(python3 -c '
import socket
free = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
print(*["127.0.0.1:%d" % s.getsockname()[1] for s in free])')
"$moldau" start --data "$work/node" --listen "$kafka" --controller-listen "$controller" --http "$http" >"$work/node.log" 2>&1 &
children=$!
sql shop -e "CREATE TABLE orders (id int PRIMARY KEY, customer varchar(40), at datetime(6), price decimal(10,2), note text);
	CREATE TABLE digits (n int); INSERT INTO digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)"
insert() {
	sql shop -e "INSERT INTO orders SELECT $1 + n, CONCAT('customer ', n % 1000), NOW(6), n / 100, REPEAT('x', 60)
		FROM (SELECT a.n + 10 * b.n + 100 * c.n + 1000 * d.n + 10000 * e.n + 100000 * f.n AS n FROM digits a, digits b, digits c, digits d, digits e, digits f) numbers WHERE n < $rows ORDER BY n"
}
printf '%s\n' table.include.list=shop.orders include.schema.changes=false >>"$work/c.properties"
sed 's/server.id=.*/server.id=5401/; $a name=orders' "$work/c.properties" >"$work/moldau.properties"
ours() {
	python3 - "$rows" "$moldau" connect run "$work/moldau.properties" -b "$kafka" --until-idle 2s <<'P'
import resource, subprocess, sys
child = subprocess.run(sys.argv[2:], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
if child.returncode:
    sys.exit(child.stderr.decode())
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print("Moldau: %d rows per CPU second, %d MB" % (int(sys.argv[1]) / (used.ru_utime + used.ru_stime), used.ru_maxrss / 1024))
P
}
# theirs waits for a line of Debezium's output.
theirs() {
	until [[ $(wc -l <"$work/rates") -ge $1 ]]; do
		kill -0 "$java" || { cat "$work/errors"; exit 1; }
		sleep 0.5
	done
	tail -1 "$work/rates"
}
insert 0
echo "a snapshot of $rows rows"
ours
touch "$work/rates"
java -cp "$LIBS/*" Engine.java "$work/c.properties" "$rows" >"$work/rates" 2>"$work/errors" &
java=$! children="$children $!"
theirs 1
echo "$rows inserts"
insert "$rows"
theirs 2
ours

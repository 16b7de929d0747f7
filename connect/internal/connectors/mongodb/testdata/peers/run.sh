#!/bin/bash
# usage: run.sh URI record debezium|mongodb
#        run.sh URI measure
# URI names a replica set whose database shop may be replaced. "record" regenerates the files NAME.txt with one Java connector. "measure"
# compares mongodb-source, which writes to a node, with Debezium, which discards its events. Both convert the events to JSON with schemas.
# MOLDAU is the binary, and ROWS is the number of documents. CLASSPATH may already list the dependencies in pom.xml.
set -euo pipefail
cd "$(dirname "$0")"
uri=$1 work=$(mktemp -d) node=
trap 'kill $node 2>/dev/null || true; wait || true; rm -rf "$work"' EXIT
if [[ -z ${CLASSPATH:-} ]]; then
	mvn -q -B -P "${3:-debezium}" validate dependency:build-classpath -Dmdep.outputFile="$work/classpath"
	CLASSPATH=$(<"$work/classpath")
fi
export CLASSPATH
if [[ $2 == record ]]; then
	mapfile -t names < <(grep -l "^connector.class=[a-z]*\.$3\." ./*.properties)
	java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC Peer.java "$uri" record "${names[@]%.properties}"
	exit
fi
rows=${ROWS:-300000} moldau=${MOLDAU:-../../../../../../bin/moldau}
read -r kafka controller http < <(python3 -c '
import socket
free = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
print(*["127.0.0.1:%d" % s.getsockname()[1] for s in free])')
"$moldau" start --data "$work/node" --listen "$kafka" --controller-listen "$controller" --http "$http" >"$work/node.log" 2>&1 &
node=$!
sed "s|URI|$uri|; \$a name=orders" default.properties >"$work/orders.properties"
java Peer.java "$uri" measure "$rows" python3 -c '
import resource, subprocess, sys
child = subprocess.run(sys.argv[2:], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
if child.returncode:
    sys.exit(child.stderr.decode())
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print("Moldau: %d documents per CPU second, %d MB" % (int(sys.argv[1]) / (used.ru_utime + used.ru_stime), used.ru_maxrss / 1024))
' "$rows" "$moldau" connect run "$work/orders.properties" -b "$kafka" --until-idle 2s
"$moldau" topic describe db.shop.orders -b "$kafka"

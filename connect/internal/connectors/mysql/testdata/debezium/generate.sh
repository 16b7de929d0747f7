#!/bin/bash
# usage: generate.sh FLAVOR PORT SCENARIO
# Regenerates SCENARIO/FLAVOR.txt: the events that Debezium produces for before.sql and changes.sql. A line of these files that starts with
# "-- FLAVOR: " applies to that flavor only.
cd "$(dirname "$0")"
. ./common.sh
scenario=$3
script() { sed "s/^-- $flavor: //" "$scenario/$1" | sql shop >/dev/null; }
script before.sql
cat "$scenario/connector.properties" >>"$work/c.properties"
java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dstdout.encoding=UTF-8 -cp "$LIBS/*" \
	Engine.java "$work/c.properties" >"$work/events" 2>"$work/errors" &
children=$!
# await waits for an event that contains a text.
await() {
	until grep -qs "$1" "$work/events"; do
		kill -0 "$children" || { cat "$work/errors"; exit 1; }
		sleep 0.5
	done
}
await '"after":.*"snapshot":"last"'
script changes.sql
await '"the end"'
sleep 2 # the END event of the last transaction follows
cp "$work/events" "$scenario/$flavor.txt"

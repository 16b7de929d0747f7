# Shared by generate.sh and measure.sh, whose first arguments are the flavor (mysql or mariadb) and the port of a server on this host.
# The server needs a binlog in row format, and the user test with the password secret and all privileges. The database shop is replaced.
# Debezium cannot read from a server that has had GTIDs with tags.
# LIBS may name a directory that already has the Maven dependencies of pom.xml.
set -euo pipefail
flavor=$1 port=$2 work=$(mktemp -d) children=
trap 'kill $children 2>/dev/null || true; wait || true; rm -rf "$work"' EXIT
if [[ -z ${LIBS:-} ]]; then
	LIBS=$work/libs
	mvn -q -B validate dependency:copy-dependencies -DoutputDirectory="$LIBS"
fi
class=io.debezium.connector.mysql.MySqlConnector
[[ $flavor == mysql ]] || class=io.debezium.connector.mariadb.MariaDbConnector
printf '%s\n' connector.class=$class database.hostname=127.0.0.1 "database.port=$port" database.user=test database.password=secret \
	database.server.id=5400 topic.prefix=db database.include.list=shop >"$work/c.properties"
sql() { mariadb --no-defaults -h 127.0.0.1 -P "$port" -u test -psecret --default-character-set=utf8mb4 "$@"; }
sql -e 'DROP DATABASE IF EXISTS shop; CREATE DATABASE shop CHARACTER SET utf8mb4 COLLATE utf8mb4_bin'

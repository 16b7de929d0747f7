// Package sql implements a sink connector that writes topics to tables and a source connector that
// polls tables into topics. It supports PostgreSQL, MariaDB, MySQL and SQLite. The connectors
// accept the configurations of the Confluent JDBC connectors and of the Debezium JDBC sink,
// including their jdbc: URLs.
//
// The sink guarantees at-least-once delivery. With insert.mode=upsert a redelivered row changes
// nothing, so the result in the table is exactly-once. Each call to Put is one transaction. If a
// row cannot be written, the sink finds it with smaller transactions and rejects it. The
// sink converts each value for the type of its column, and rejects a value that the column would
// round or truncate.
//
// The source guarantees at-least-once delivery in the modes that use an incrementing or timestamp
// column. It sees rows, not changes. It does not report deletes, or the intermediate state of a row
// that changes twice between polls. It finds rows that commit out of order only within a window of
// recent positions. It reads rows again after a restore that the server proves, and reports one that it suspects.
package sql

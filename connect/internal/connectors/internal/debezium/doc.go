// Package debezium implements the parts of Debezium's configuration and event format that do not
// depend on a database: name filters, column masks, envelopes, heartbeats, transaction metadata and
// signals. The change data capture connectors share it.
//
// This package does not read a database or decide on offsets.
package debezium

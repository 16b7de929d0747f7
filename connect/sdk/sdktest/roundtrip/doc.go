// Package roundtrip is a generative test for connectors. From a seed, it draws tables (types, keys,
// encodings and table options), writes, schema changes and kills. It runs a source and a sink in a
// moldau binary, with JSON, Avro or Protobuf in the topics, and compares the destination with the
// database.
//
// All seeds of a Test share one database server, one broker and one Schema Registry. A seed
// determines the statements and the points at which the worker is killed, but not the progress of
// the connectors at those points.
//
// Capture, Binlog, Polling and SQLSink describe the built-in SQL connectors. To test another connector,
// pair its own Source or Sink with one of them.
//
// A Life also draws from what happens to the external systems, such as a failover or a restore. It
// works with any connector: a Subject supplies the writes, the comparison and the events.
package roundtrip

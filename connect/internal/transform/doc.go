// Package transform implements the single message transforms (SMTs) and predicates of Kafka
// Connect, and Debezium's transforms for change events, sharded tables and outbox tables. They are
// configured by their Java class names.
//
// A configuration is compiled once into a Chain, which a single task uses. A transform computes its
// output schema once per input schema and caches it, so schemas that share a pointer before the
// transform also share one after it.
package transform

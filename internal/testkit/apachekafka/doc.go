// Package apachekafka configures, formats and launches Apache Kafka's server for tests and benchmarks.
// Most tests use it through tests/framework.
package apachekafka

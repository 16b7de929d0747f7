// Package mixed has the conditions under which a Moldau broker runs in an Apache Kafka cluster (ADR 0170).
//
// Kafka's controllers manage a mixed cluster, and each peer runs either product. The functions of this
// package are pure. They decide which clusters are supported, identify Kafka's brokers, and translate
// the records, batches and error codes that the two products use differently.
//
// The packages that speak to peers apply these decisions, each in a file named mixed.go. None of that
// code runs unless moldau.mixed.cluster.enable is set, or the controllers have been switched.
//
// Invariants:
//   - A broker counts as a Kafka broker only if it is registered, and only in a mixed cluster.
//   - A Moldau broker stores nothing in the cluster that Kafka cannot read.
package mixed

// Package identity determines a node's cluster ID, node ID and directory IDs from its log
// directories. It reads and writes Kafka's meta.properties and Moldau's moldau.directory, and
// decides whether startup uses, initializes or rejects a directory. It does not read partitions or
// records.
//
// Invariant: A first start writes the metadata directory's meta.properties last. If that file
// exists, the node has a complete identity.
package identity

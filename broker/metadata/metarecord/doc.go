// Package metarecord encodes and decodes Kafka's metadata records and their two containers: record
// batches of __cluster_metadata, and checkpoint (snapshot) files.
//
// A record's value has this format:
//
//	+----------------+---------------+------------------+------+
//	| frame version 1| type (uvarint)| version (uvarint)| body |
//	+----------------+---------------+------------------+------+
//
// The body uses the flexible encoding, with compact strings and arrays and with tagged fields at
// the end. schema.txt defines the records, and `go generate` builds records_gen.go from it.
// Moldau's additions are tagged fields numbered from 10,000, which Kafka's readers preserve and
// ignore. Tagged fields that this package does not know are stored in Unknown and written back in
// order.
//
// Package metaimage interprets the records. This package has no state, and every function is pure.
// Decoding arbitrary bytes never panics and never allocates more than a small multiple of the input
// size.
package metarecord

//go:generate go run gen.go

// Package store holds the state of the Schema Registry, built from the records of its topic, and
// validates changes to that state.
//
// This package does not read or write the topic, and uses neither time nor the network. Records are
// passed to Apply. Changes are returned as records for the caller to write.
//
//	_schemas ──► Apply ──► Store ──► lookups: Latest, ByID, Subjects, ConfigOf …
//	    ▲                    │
//	    └──── records ◄── Register, DeleteSubject, SetMode … (what the leader decides)
//
// Keys and values have the format of Confluent Schema Registry, so each registry can read what the
// other has written.
//
// # The first record wins
//
// If the cluster has no transactions to fence an old leader, two instances may both consider
// themselves the leader. Every reader therefore ignores a record that contradicts an earlier
// record. An ID never refers to two schemas, a subject version never has two IDs, and a
// soft-deleted version stays deleted. Compaction, however, retains the last record of each key.
// Contradicted returns the records that the leader must rewrite as soon as it has read a
// contradiction. A version may get another ID or be restored only in IMPORT mode, in which
// Confluent Schema Registry overwrites the previous record.
//
// These rules hold only for a reader that has seen every tombstone. A reader that compaction has
// overtaken must read the topic again into an Empty store and then call Replace.
//
// A Schema returned by a lookup never changes, and the caller must not modify it. All methods may
// be called concurrently. The leader decides changes one at a time.
package store

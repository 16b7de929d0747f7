// Package postgres implements change data capture for PostgreSQL through logical replication. The
// connector first reads the existing rows (a snapshot). It then streams each insert, update, delete
// and truncate in transaction order. Its configuration, topics, keys and values are those of the
// Debezium PostgreSQL connector.
//
//	slot ──► snapshot, table by table in the order of the primary key
//	  └────► pgoutput: begin, relation, insert …, commit ──► records
//
// The connector guarantees at-least-once delivery. The replication slot retains the write-ahead log
// (WAL) only until the changes are stored in Kafka. The slot also advances when only other tables
// change.
//
// An offset identifies the server's history, which a task verifies before it resumes (lineage.go).
//
// The WAL reports no DDL. The connector therefore surveys the catalog (survey.go), validates it
// (check.go), maintains its publications (publication.go), and compares the catalog with a stored
// inventory (watch.go). Rows that the stream does not contain, and tables that a signal names, get
// an incremental snapshot (incremental.go).
//
// An initial snapshot that is interrupted by a crash resumes where it stopped. It then sees the
// rows as they are at that time, and the WAL replays all changes since the snapshot first started.
// A consumer that retains the last value of each key ends up with the correct state.
package postgres

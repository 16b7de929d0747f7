// Package mysql implements change data capture for MySQL and MariaDB.
//
//	start position ──► snapshot, table by table in key order
//	  └──────────────► binlog: GTID, table map, rows …, commit ──► records
//	                     └──► DDL ──► history of table definitions
//
// The connector stores its start position before it emits a row, and replays the binlog from that
// position after the snapshot. An interrupted snapshot therefore resumes at its last key, and a
// consumer that retains the last value of each key ends up with the correct state.
//
// The binlog does not name columns. The connector follows DDL statements (schemachange.go), and
// stores the definitions with its offsets (history.go). It takes a missing definition from the
// server's catalog, after it has verified that no later statement in the binlog changes the table
// (recover.go).
//
// An offset identifies its last transaction (anchor.go), which a task looks up before it resumes
// (continuity.go). XA transactions are held until they commit (xa.go). A periodic survey reports the
// tables that are not fully captured (survey.go).
package mysql

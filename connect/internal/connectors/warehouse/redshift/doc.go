// Package redshift implements the sink for Amazon Redshift. It loads rows with COPY from S3 if a
// bucket is configured, and otherwise with multi-row INSERT statements. Upserts, updates and deletes
// pass through a temporary table.
//
// One transaction locks the offsets table, reads the positions of the routes, writes the rows that
// these positions do not include, and stores the new positions. A repeated transaction, or the
// transaction of a task that has lost its partitions, therefore writes no row twice.
//
// The sink uses only the simple query protocol and SQL that Redshift documents. Redshift derives from
// PostgreSQL 8.0, and does not enforce primary keys.
package redshift

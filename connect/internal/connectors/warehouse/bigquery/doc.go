// Package bigquery implements the sink for Google BigQuery. It writes rows with the Storage Write
// API, and manages tables with the REST API.
//
// Each route, from one topic partition to one table, appends to a committed stream of its own at
// explicit row offsets, so BigQuery detects a repeated request. Before each append, the sink notes
// in a journal table which position the stream's new row count means. The next owner of the route
// finalizes the stream, which fences the previous owner and returns the row count. The journal then
// gives the position.
//
// BigQuery accepts upserts and deletes only on a table's default stream, which has no offsets. Their
// sequence number is the position, so a repeated or late change has no effect.
package bigquery

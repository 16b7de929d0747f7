// Package snowflake implements the sink for Snowflake. It writes rows with the REST API of Snowpipe
// Streaming, and manages tables with the SQL API.
//
// Each route, from one topic partition to one table, has a channel. Snowflake commits the channel's
// offset token atomically with its rows, and opening a channel fences its previous writer. The token
// holds the route's position. The sink keeps rows in memory until the committed token includes them.
//
// Snowpipe Streaming only inserts. For upserts, the sink appends every change to a table, and
// maintains a view that selects the last change of each key.
package snowflake

// Package warehouse groups the sinks for the data warehouses BigQuery, Snowflake and Redshift, and holds the
// tests that they share.
package warehouse

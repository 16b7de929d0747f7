// Package tabular converts records to the rows of warehouse tables. The BigQuery, Snowflake and
// Redshift sinks share it.
//
// A warehouse may round a value, truncate it or skip its row without an error. This package
// therefore checks every value against its column before a sink sends it. A value is stored
// exactly, or its record is rejected.
//
// The package also creates and extends tables through a Store, unwraps Debezium change events, and
// defines the Position with which a sink recognizes records that it has already written. It does not
// contact a warehouse itself.
package tabular

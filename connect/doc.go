// Package connect moves data into and out of a Kafka cluster. It implements a Kafka Connect worker,
// with the same REST API, configurations, converters, transforms and internal topics. The
// built-in connectors are written in Go, and plugins in any language.
//
//	api         the REST API
//	herder      assigns tasks to workers and stores the cluster's state in topics
//	worker      runs tasks: polls, transforms, converts, writes, commits offsets
//	convert     converts between record bytes and values
//	transform   single message transforms
//	avro        maps values to Avro, for the converter and for files
//	distributed assembles a worker in distributed mode
//	journal     reads and writes one of the internal topics
//	tables      the built-in Iceberg catalog
//	tablemanager keeps a connector for each topic that is a table
//	tabletask   what the worker and the Iceberg sink exchange for such a table
//	sdk         the API for writing connectors
//	connectors  one directory per external system, and one that runs plugins
//	python      the Python library for plugins
//	command     the main function of a worker with custom Go connectors
//
// This package combines them. [Service] returns a distributed worker with all built-in connectors,
// and [Standalone] runs connectors without a worker group.
package connect

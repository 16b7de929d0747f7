// Package opensearch implements a sink connector that writes records to OpenSearch and
// Elasticsearch indexes through the bulk API. It accepts the configurations of the Confluent and
// Aiven sinks.
//
// The connector guarantees exactly-once results in the index. A document's ID is the record's key,
// or its topic, partition and offset. The document's version is the record's offset, so a task
// that has lost its partitions cannot overwrite newer documents. Offsets do not always grow for a key,
// because partitions can be added and topics can be recreated. After a version conflict, a task that
// still has its partitions therefore overwrites the document.
package opensearch

// Package s3 implements the sink connectors that write topics to objects in Amazon S3 or an
// S3-compatible store, in Azure Blob Storage and in Google Cloud Storage. They accept the
// configurations of the Confluent and Aiven sinks and use their object names:
//
//	topics/orders/partition=0/orders+0+0000000000.json
//	        topic  partitioner        partition, first offset
//
// The connector guarantees exactly-once results. Object boundaries depend only on the records, so
// after a crash the connector rewrites the same objects with the same names and contents. With
// rotate.schedule.interval.ms, or a partitioner that uses the wall clock, the guarantee is
// at-least-once.
package s3

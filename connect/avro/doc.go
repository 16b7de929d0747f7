// Package avro converts Connect's schemas and values to and from Avro, in the same way as
// Confluent's Avro converter. The converter and the Avro file format both use it.
//
// This package does not access a registry or files. Package internal/codec/avrobin implements the binary
// encoding.
package avro

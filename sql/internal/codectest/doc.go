// Package codectest has only tests. They compare the Avro and Protobuf value codecs of serde, Connect
// and SQL with each other on one corpus.
package codectest

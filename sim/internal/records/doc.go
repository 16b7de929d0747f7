// Package records encodes and decodes Kafka record batches for the simulator's clients. It is an
// independent implementation of the format, so a bug that affects both the broker's encoder and its
// decoder does not cancel out.
//
// It shares no code with broker/storage/batch, and its tests compare it with bytes that Apache Kafka wrote.
// It is not optimized and is not part of the moldau binary. It writes only client batches with
// magic 2, and no control batches. It reads strictly: a header that contradicts its records is an
// error, even where a Kafka client would not check.
//
// A Writer or Reader must not be used concurrently. The records that a Reader returns alias its
// input, or its internal buffer until the next call.
package records

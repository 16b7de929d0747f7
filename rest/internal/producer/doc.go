// Package producer writes the records of one HTTP request to a topic.
//
// It builds its own batches instead of using the producer of franz-go. That producer shares batches
// between requests, fails all buffered records of a partition after a rejection, and discards the
// broker's explanation (ADR 0110).
//
// A request borrows a producer ID, and has at most one batch per partition in flight. Retries therefore
// neither duplicate nor reorder its records. All writes use acks=all.
package producer

// Package deadletter parses the dead letters of Connect, Streams, SQL, share groups and Spring
// Kafka, and decides where each one may be sent. It uses only the headers of a dead letter, never
// the name of its topic, and performs no I/O.
package deadletter

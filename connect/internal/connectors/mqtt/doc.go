// Package mqtt implements the MQTT source and sink, and the client side of MQTT 3.1.1 and MQTT 5.
//
// The source has a persistent session on the broker. It sends PUBACK or PUBREC for a message only
// after Kafka has stored the message's record, so the broker delivers the message again after a
// crash. The sink returns from Put only after the broker has acknowledged every message.
//
// The goroutine of the task reads from the connection, so TCP slows the broker down while Kafka is
// slow. A second goroutine only sends the keep-alive packets.
package mqtt

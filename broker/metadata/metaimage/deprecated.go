package metaimage

import "github.com/moldau/moldau/broker/kafka"

// Served reports whether a client's request may create a topic with the given name. It is false
// for internal topics whose coordinator the broker does not implement.
//
// Deprecated: The broker makes this decision when it creates the topic. Use [IsInternal] to
// recognize internal topics.
func Served(name string) bool {
	return !IsInternal(name) || name == kafka.OffsetsTopicName || name == kafka.TransactionsTopicName
}

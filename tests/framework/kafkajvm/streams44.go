package kafkajvm

import (
	"sync"
	"testing"
)

// Streams44 fetches the jars of Kafka Streams 4.4.0, or skips the test.
func Streams44(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchStreams44)
}

var fetchStreams44 = sync.OnceValues(func() (string, error) { return fetch("streams44", "kafka-streams-4.4.0") })

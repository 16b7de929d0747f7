package kafkajvm

import (
	"sync"
	"testing"
)

// StreamsTest fetches the jars of Kafka Streams (4.3.1) with its TopologyTestDriver, or skips the test.
func StreamsTest(t testing.TB) Jars {
	t.Helper()
	return get(t, fetchStreamsTest)
}

var fetchStreamsTest = sync.OnceValues(func() (string, error) { return fetch("streams-test", "kafka-streams-test-utils-4.3.1") })

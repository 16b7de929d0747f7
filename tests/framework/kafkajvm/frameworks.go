package kafkajvm

import "testing"

// Micronaut fetches the jars of Micronaut's Kafka module, or skips the test.
func Micronaut(t testing.TB) Jars {
	t.Helper()
	return get(t, func() (string, error) { return fetch("micronaut", "micronaut-4.10.8") })
}

// Quarkus fetches the jars of Quarkus's Kafka extension, or skips the test.
func Quarkus(t testing.TB) Jars {
	t.Helper()
	return get(t, func() (string, error) { return fetch("quarkus", "quarkus-kafka-3.20.0") })
}

// Spring fetches the jars of Spring Boot and of Spring Cloud Stream's Kafka binder, or skips the test.
func Spring(t testing.TB) Jars {
	t.Helper()
	return get(t, func() (string, error) { return fetch("spring", "spring-cloud-stream-4.3.0") })
}

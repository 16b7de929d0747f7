// Package api implements the Kafka Connect REST API, with the same paths, JSON, status codes and
// messages. Only the leader handles requests that change state. Other workers forward those
// requests to the leader.
package api

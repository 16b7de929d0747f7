// Package http implements a sink connector that sends records to an HTTP endpoint, singly or in
// batches, and a source connector that polls an endpoint for records. The connectors accept the
// configurations of the Confluent and Aiven HTTP sinks and of the castorm HTTP source.
//
// Both guarantee at-least-once delivery. The sink resends a batch if the response is lost. The
// source resumes after the last record whose cursor was stored.
package http

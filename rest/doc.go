// Package rest is a REST Proxy with the v2 and v3 APIs of Confluent REST Proxy. It is a client of any
// Kafka cluster, acts as its callers, and stores nothing.
//
//	wire ──► apiv2 ──► consumer, peers
//	  │        └─────► producer, formats
//	  └────► apiv3 ──► producer, formats, internal/client/admin
//
// These packages are below rest/internal. ADR 0110 explains the design.
package rest

// Package resolver looks up schemas for the broker's schema validation (ADR 0109). Package broker does
// not import it, so a program that embeds a broker opts in:
//
//	broker.Config{Schemas: resolver.Topic}
//
// Topic reads the topic of the cluster's own registry, and HTTP calls any other registry. The broker
// caches the results. Only the default context is supported, and soft-deleted versions count as registered.
package resolver

// Package validation checks produced records against their schemas (ADR 0109). It does not parse
// schemas or contact a registry; an injected schemaapi.Resolver does.
//
//	connection ─► Check.Inspect ── all IDs cached, no payloads ─────► shard
//	                   │                                                ▲
//	                   └─► queue of the connection and topic ─► IDs and payloads
//	                                  │          ▲
//	                                  └► lookups ┘
//
// The invariants are:
//
//   - A connection's batches for a topic reach the shards in their order of arrival.
//   - An ID is rejected only by a lookup that started after the batch first arrived.
//   - Topics have fair shares of the memory for waiting batches, and of the slots for payload checks.
//   - A failed lookup never removes a schema from the cache.
//   - A broker without validated topics runs no goroutine of this package.
package validation

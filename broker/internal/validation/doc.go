// Package validation checks produced records against their schemas (ADR 0109). It does not parse
// schemas or contact a registry; an injected schemaapi.Resolver does.
//
//	connection ─► Check.Inspect ── all schemas cached ──────────────► shard
//	                   │                                                ▲
//	                   └─► queue of the connection and topic ─► Inspect again
//	                                  │          ▲
//	                                  └► lookups ┘
//
// The invariants are:
//
//   - A connection's batches for a topic reach the shards in their order of arrival.
//   - An ID is rejected only by a lookup that started after the batch first arrived.
//   - A failed lookup never removes a schema from the cache.
//   - A broker without validated topics runs no goroutine of this package.
package validation

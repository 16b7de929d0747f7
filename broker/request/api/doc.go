// Package api implements the Kafka protocol on a node's listeners. It has one file for each API key
// or family of keys. It decodes requests, consults the shards, the metadata image and the
// controllers, and encodes responses.
//
// This package makes no decisions about data or metadata. Replicas and coordinators make them on
// their shards, and the controller makes them in its quorum. The package never accesses a state
// machine directly. It waits for a disk only to read the data that a replica has approved for a
// fetch.
//
// Package access authenticates, authorizes and throttles the clients. Package fetchsession holds the
// fetch sessions.
//
// All connections share one Handler. Per-connection state, such as the fetch in progress, is stored
// on the connection. Each request loads the metadata image once. A shard goroutine completes the
// response to a Produce request through a slot. Every other request is handled on the connection's
// own goroutine.
//
// # Memory
//
// A decoded request uses many times more memory than its wire form, so this package has its own
// limits:
//
//   - The guard walks each body before it is decoded, so that an array length cannot cause an
//     allocation unless the bytes are present.
//   - The gate limits the total number of array elements in the large requests that are in flight.
//     Followers have a separate gate, because client requests may wait for followers.
//   - At most one small batch per CPU is decompressed at a time, and at most one large batch.
//   - Each log directory has a memory budget for recompressed batches that are not written yet. If
//     there are several log directories, each also has a budget for the requests that carry its
//     batches. A batch waits for the budget until its request times out. It is rejected earlier if
//     the budget is exhausted and the directory makes no progress for two seconds.
//   - All fetch sessions share one limit in bytes.
//
// # Invariants
//
// Every key and version that ApiVersions lists is supported, except Produce versions 0 to 2. Any
// other version closes the connection and is logged, as in Kafka. Errors are converted to error
// codes only in this package. Only one fetch at a time uses a fetch session, and no fetch waits for
// a session.
//
// # Differences from Kafka
//
// Every golden file for the broker listener was compared with the response of Apache Kafka 4.4.0 to
// the same request. These differences are deliberate:
//
//   - Produce: a rejected batch has an error message even where Kafka has none. The log start
//     offset is -1 if a record is invalid. If a partition is listed twice, both batches are
//     appended and both get a response (Kafka keeps the last).
//   - Fetch: outside a session, a partition that is listed twice appears twice in the response. A
//     fetch waits at most five minutes. A session that another connection is using returns
//     INVALID_FETCH_SESSION_EPOCH. Sessions are evicted only by age. A session that would exceed
//     the shared memory limit is not cached.
//   - ListOffsets: partitions are returned in request order.
//   - Metadata: topics that are requested by ID are returned in request order.
//   - DescribeConfigs, DescribeGroups, OffsetFetch: a duplicate entry appears once in the response
//     (Kafka repeats it, regardless of its size).
//   - CreateTopics: the returned configuration includes moldau.durability. A rejected topic has a
//     null configuration, and a validate-only topic has no ID.
//   - ElectLeaders: a request for all partitions lists only the partitions for which an election
//     was attempted.
//   - IncrementalAlterConfigs: an unknown operation returns INVALID_REQUEST instead of
//     UNKNOWN_SERVER_ERROR.
//   - DescribeQuorum: a voter's directory ID is reported from its first start.
//   - A request with more than 500,000 array elements closes the connection. So does a request
//     other than Produce that exceeds 16 MiB.
//   - Human-readable error messages have their own wording.
package api

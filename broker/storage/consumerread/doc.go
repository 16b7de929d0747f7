// Package consumerread selects the batches that a consumer receives.
//
// A log has no offset gaps, so it covers removed offsets with empty and extended batches (ADR 0030).
// Apache Kafka rarely sends such batches, and several clients panic, hang or rewind on them. A
// response to a consumer therefore has one of two shapes:
//
//   - If a record or a marker follows the fetch offset, the first batch contains the next one, and no
//     batch is empty. Removed offsets appear as gaps, as in Kafka.
//   - Otherwise the response is one batch that ends at the read's upper bound and has no record at or
//     after the fetch offset. It moves the consumer's position to the end. For old Fetch versions, a
//     truncated batch follows an empty one.
//
// Three rules keep this safe:
//
//  1. A batch is skipped only if its checksum is valid and it has no record or marker at or after the
//     fetch offset. Skipping stops at a hole and at the upper bound. The consumer's position passes
//     whatever is skipped, so it would never receive records that a repair or a later commit brings.
//  2. The aborted transactions are those of the range that is sent, not of the range from the fetch
//     offset. A client discards a listed producer's batches until it sees the abort marker. If that
//     marker was in the skipped range, the client would discard committed records.
//  3. Positions reach the end of the log. Applications compare their position with the end offset to
//     decide that they have caught up, and would wait indefinitely.
//
// rule.go has the decisions as pure functions. Followers, mirrors, backups and repairs copy logs
// exactly, and do not use this package.
package consumerread

// Package txn implements the transaction coordinator for one partition of __transaction_state. The
// coordinator is a state machine that package coord runs. It assigns producer IDs and epochs to
// transactional IDs, tracks the partitions of each open transaction, and sends markers to those
// partitions when the transaction ends.
//
//	          AddPartitionsToTxn                EndTxn, timeout, another producer
//	Empty ───────────────────────▶ Ongoing ─────────────────────────────────────┐
//	  ▲                             ▲                                            ▼
//	  │ InitProducerId              │ AddPartitionsToTxn       PrepareCommit, PrepareAbort
//	  └──────────── CompleteCommit, CompleteAbort ◀─────────────────────────────┘
//	                                                  every partition has its marker
//
// The PrepareCommit record in the log is the commit point of a transaction. Markers are sent after
// that record is committed. The current leader of the log retries them until every partition has
// confirmed its marker.
//
// The coordinator supports two generations of clients. Clients that use transaction.version 2
// (KIP-890) get a new epoch for each transaction, so a request that is in flight when a transaction
// ends cannot affect the next transaction. For these clients, a partition leader adds its partition
// when the first batch arrives. Older clients keep their epoch and add partitions explicitly.
//
// While a transaction is completing, Kafka returns CONCURRENT_TRANSACTIONS and the client retries.
// This coordinator instead holds the request for a limited time (see holdTimeout) and handles it
// when the transaction has completed.
//
// Invariants:
//   - A transactional ID has one valid producer ID and epoch at a time. A request with an older
//     epoch fails with PRODUCER_FENCED.
//   - The highest epoch is never assigned to a producer, so an epoch is always available for
//     fencing.
//   - The only possible change to a completing transaction is its completion.
//   - An open transaction is ended only by its producer, by a new producer or by its timeout. A
//     request with an epoch other than the current epoch changes nothing.
package txn

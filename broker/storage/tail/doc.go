// Package tail keeps the newest bytes of busy segments in memory, and writes them to their files in large
// pieces that bypass the page cache. The log directory's journal makes the bytes durable in the meantime.
// Slow segments with frequent appends get small tails, which write through the page cache. ADR 0097 gives the
// reasons.
//
//	file position ──►
//	│ only in the file │ kept chunks │ unwritten chunks            │ reserved │
//	                                 written      durable         end        reserved
//
// An Arena provides the chunks of a node. A Tail belongs to one segment, and a Writer writes the tails of
// one log directory.
//
// Invariants:
//   - A file has one write in progress, in file order.
//   - A direct write only extends the file, by whole pages.
//   - Its bytes are durable in the journal, unless a sync follows. If a crash leaves a partial batch, the
//     replay completes it, or it was never acknowledged.
//   - Any other write ends with a whole batch or with durable bytes.
//   - Disk space is reserved before bytes enter a tail, so a full disk rejects an append before it is acknowledged.
//   - A failed write counts as a failed sync, and is never retried.
//   - A reader holds no chunk after its call returns.
//
// Locks are taken in the order Tail.io, Tail.mu, pool.mu. Only Tail.io is held during I/O.
package tail

// Package repair finds corrupt bytes in a broker's replicas and replaces them with the copies of
// other replicas or of the object store, while the broker runs (ADR 0047, ADR 0082).
//
// Package logdir isolates corrupt bytes as holes, which no read returns. The Service learns of new
// holes from logdir, hands over the leadership, and fills each hole in the cheapest safe way:
//
//  1. It writes the original batches over the hole.
//  2. It rewrites the segment, if the other replicas store the same records in different bytes.
//  3. It replaces the whole log with the log of one other replica, if the replicas have compacted the
//     offsets differently.
//
// A repair never removes a valid batch that another replica may need, and the replica stays in the
// ISR. Replicas that are corrupt in different places therefore repair each other.
//
// The same requests tell the log cleaner how far the other replicas are compacted (ADR 0076).
//
// One goroutine runs the repairs, and another runs the scrubber. The goroutines of connections serve
// the requests of other brokers and of tools.
package repair

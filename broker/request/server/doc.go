// Package server reads Kafka requests from connections and writes the responses. It owns the
// listeners, the connections, the request memory and the order of responses. It does not interpret
// requests.
//
// Each connection has a reader goroutine. The reader reads a frame, passes it to the Handler and
// writes the response, so the requests of a connection are served sequentially, as in Kafka. There
// are three exceptions:
//   - A Produce may follow a Produce that has no response yet. Such a request takes a Slot in the
//     connection's ordered ring. A writer goroutine, started for the first Slot, sends all
//     completed responses at the head of the ring in one system call.
//   - A follower's Fetch takes a Slot whose response the writer waits for, so that the reader can
//     read the next Fetch concurrently.
//   - A DurableReport has no response and is handled as soon as it is read, even if other requests
//     are waiting.
//
// Responses take one of two paths:
//
//	socket ─ reader ─ Handler.Serve ─┬─ response ─────────────── socket
//	                                 └─ Slot ─ ring ─ writer ──── socket
//
// Memory is charged to a Budget as bytes arrive, and a length field alone gets none. When
// the budget is exhausted, stalled frames are evicted and their connections closed, so that partial
// requests cannot starve others. Followers have a small separate budget, so that replication never
// waits for clients. The Handler releases the frame of a long-waiting request before it waits.
// A response that holds records in memory has a Claim, and is evicted likewise if its client stalls.
//
// A connection on which no request has arrived for a few seconds rests. It keeps no buffers and only
// one goroutine with a small stack.
//
// Invariants: Responses are sent in request order. A frame's memory returns to the budget exactly
// once. Nothing is read from a client connection while a request other than Produce is being
// served.
package server

// Package consumer implements the consumer instances of the v2 API.
//
// An instance holds positions, but no records. It fetches only during a poll, and a position advances only
// after the response was sent. So a commit never covers a record that the instance has not returned, and an
// abandoned instance has no buffers. Each position has a leader epoch, which commits store and fetches verify.
//
// A subscribed instance has two Kafka clients. One maintains the group membership and never fetches. The
// other fetches and commits with the credentials of the latest request, so a new token causes no rebalance.
package consumer

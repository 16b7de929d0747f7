// Package fetchlimit bounds the readers of topics by the memory of their decompressed records. Kafka limits a fetch
// only by its compressed bytes, which can expand a thousandfold.
//
// A client that polls gets a Limiter through Wrap or Options. A reader that sends its own fetch requests calls Parse.
package fetchlimit

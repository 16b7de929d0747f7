// Package redis implements the Redis sink on the client rueidis.
//
// Put pipelines the commands of its records in order, and returns after Redis has executed them. A
// repeated write of strings or hashes leads to the same result. A Lua script appends to a stream and
// stores the position of the Kafka partition in one atomic step, so a repeated record is skipped.
package redis

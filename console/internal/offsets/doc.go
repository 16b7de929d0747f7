// Package offsets computes the new offsets for a consumer group offset reset. It shares its
// implementation with `moldau group reset`, so the console produces the same offsets.
//
// This package does not commit offsets and does not check whether the group has members.
package offsets

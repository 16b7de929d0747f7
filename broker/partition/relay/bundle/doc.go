// Package bundle defines the objects that carry records from a leader to its followers, and the messages
// that describe them.
//
// A bundle is a sequence of batches, exactly as their logs store them, without a header or an index. Only
// references give it a meaning, and no reference is ever stored.
//
// The package is pure. A [Packer] fills the bundles of one broker, and package relay uploads them.
package bundle

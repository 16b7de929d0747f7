// Package bundle defines the objects that carry records from a leader to its followers, and the messages
// that describe them.
//
// A bundle's content is a sequence of batches, exactly as their logs store them. References name pieces of the
// content, and are sent while the bundle still grows. The object is arranged later, when it is known which follower
// needs which batch. It has a section for each group of followers with similar needs:
//
//	content   b a d c e f     follower 2 needs a and b, 3 needs b and c, and 4 needs d, e and f
//	object    d e f │ a b c
//	          └ 4 ┘   └2┘
//	                    └3┘
//
// An [Upload] tells a follower which ranges to download, and where its pieces are in them. The object has no header
// or index. Only those messages give it a meaning, and they are never stored.
//
// The package is pure. A [Packer] fills the bundles of one broker, and package relay uploads them.
package bundle

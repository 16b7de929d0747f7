// Package format defines the names and contents of the objects that hold a partition's log. It is
// pure: package tier performs the I/O.
//
// A root in the metadata (metarecord.Root) names a manifest. The manifest lists the newest data
// objects, and pages that list the older ones. All objects are immutable. Neither they nor the
// root contain the cluster id, so a copy under another cluster's prefix is valid.
//
//	data object:    | chunk | chunk | … | index | producers |
//	chunk:          whole record batches, exactly as they are in a segment
//	index, manifest and page: | magic 4 | version 1 | body | CRC-32C 4 |
//	producers:      seglog.EncodeProducers
//
// The index holds the checksum of each chunk. Numbers in a body are varints. Decoding arbitrary
// bytes never panics, and every error wraps ErrCorrupt.
package format

// Package unpack decompresses LZ4 blocks, Snappy blocks and gzip streams that are completely in
// memory. It exists because validating a produced batch is mostly decompression.
//
// Each decoder alternates between two parts. A fast loop decodes the common elements while it is far
// from the ends of both buffers, and copies in whole vectors. It stops before any element that is
// rare or invalid. A careful step in Go then decodes that one element with exact checks. Only the
// careful step rejects input.
//
// The fast loops are written in assembly for amd64. The build tag purego selects the portable code.
//
// A decoder may overwrite all of dst, even beyond the size that it returns. It never accesses memory
// outside src and dst. It does not allocate.
package unpack

// Package metaimage represents the cluster metadata at one offset as an immutable value. An Image
// is the result of applying the records of __cluster_metadata up to that offset. Applying more
// records returns a new Image that shares all unchanged data with the old one. Readers therefore
// need no locks, and a change to one topic copies only a path in a tree.
//
// Package controller makes the decisions, package metarecord encodes the records, and package
// metaimage/published holds a process's current image.
//
// Invariants:
//   - An Image and everything that it returns are immutable. Callers must not modify returned
//     slices.
//   - Offset is the offset of the last record applied. Records are applied in order, without gaps.
//   - Records between BeginTransaction and EndTransaction become visible at the end, and never if
//     the transaction is aborted.
//   - Every iteration has a fixed order, so a snapshot of an image has the same bytes on every
//     node.
package metaimage

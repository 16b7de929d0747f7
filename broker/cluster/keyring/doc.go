// Package keyring manages a node's encryption keys (ADR 0042). It opens the cluster's rings with the
// master key, proposes changes to them, and keeps the keys of the node's own metadata log.
//
//	master key ─ wraps ─► ring key ─ encrypts ─► cluster ring: the keys of topics and backups
//	           ─ wraps ─► ring key ─ encrypts ─► node ring:    the keys of this node's metadata log
//
// Package keystate decides when a ring is used, and package seal encrypts the data.
//
// Invariants:
//   - A key encrypts data only after its ring is committed, or is synced to the node's file.
//   - No key leaves the process unless it is wrapped.
//   - Only shredding removes keys from the cluster ring.
package keyring

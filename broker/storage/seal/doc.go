// Package seal encrypts and decrypts record batches and other data at rest (ADR 0042).
//
// A Ring holds the keys of all topics. Keys gives a node's goroutines access to the rings that the
// node has opened. This package does not store rings or call a key server: package keyring does.
//
// Invariants:
//   - Every ciphertext has a fresh random nonce. No nonce is derived from an offset or a position.
//   - A checksum is verified before decryption. Data with a valid checksum that cannot be decrypted
//     fails with ErrKey, and is never reported as corrupt.
//   - Control batches and batches without records are never sealed.
package seal

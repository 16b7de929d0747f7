// Package secrets simulates a key server, and checks what encrypted nodes write to their disks.
//
// It has its own decoders of key rings, sealed batches and sealed metadata, written from ADR 0042
// and the documented formats. It shares no code with the broker's encryption.
package secrets

// Package overlay generates the patches to the Go runtime with which a guest is built. The result
// is input for "go build -overlay": modified copies of files of the installed Go, and some
// additional files.
//
//	patches.go              the patches and their purposes
//	runtime/sched.go.txt    seeded goroutine scheduling, for both engines
//	runtime/native.go.txt   one thread, virtual time, seeded randomness
//	wazero.go               performance patches for wazero, which runs wasm guests
//
// Each pattern must occur exactly once in its file. Otherwise New fails and names the patch and the
// file, because a partially patched runtime would run but be nondeterministic. Native accepts only
// toolchains that have passed the self-test (TriedVersions). RunQueue accepts any toolchain that
// its few patterns match.
//
// This package never writes below GOROOT. The hash of an overlay covers all of its files and
// appears in every failure report.
package overlay

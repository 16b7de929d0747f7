// Package buildinfo reports the version of the binary, which it reads from Go's
// build information.
package buildinfo

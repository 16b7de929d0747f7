// Package version implements "moldau version", which prints the version of the
// binary.
package version

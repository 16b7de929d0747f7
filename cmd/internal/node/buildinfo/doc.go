// Package buildinfo reports the version and the commit of the binary.
//
// The file VERSION is the version of the source tree. It ends with -dev, except in the commit of a
// release. `make dist` reads it too, and a test compares the Helm chart with it.
package buildinfo

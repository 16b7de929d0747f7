// Package install downloads the Java, Python and JavaScript peers of tests and benchmarks into bin/peers,
// below the repository's root. Concurrent processes install each peer once, and never see a partial installation.
package install

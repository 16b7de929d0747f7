//go:build explore

package guard

// Switches reports whether rules can be disabled in this build.
const Switches = true

// Package logging writes the log of a node or a service. Logging never blocks
// the caller, even if the reader of stderr stalls.
package logging

// Package streams implements "moldau streams", which shows the tasks and the
// topology of a running Streams application.
package streams

// Package produce implements "moldau produce", which writes the lines of the
// standard input to a topic.
//
// Lines are collected into windows and written in order, each at most once. If
// a broker rejects a batch because of one record, the command skips that line
// and resends the other records.
package produce

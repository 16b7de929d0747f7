// Package journal defines the formats of the Moldau-specific files in a log directory: the journal
// blocks (moldau.journal-N) and the marks (moldau.marks). Read reads the blocks for recovery, and a
// Table holds the marks in memory between two writes of the file.
//
// This package makes no decisions. The committer decides what goes into a commit and when a block
// is reused, and recovery decides what a log contains after a crash.
package journal

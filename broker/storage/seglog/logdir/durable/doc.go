// Package durable writes the small files of a log directory so that they survive a crash, a power
// loss, a full disk and a transient read error.
//
// Every sync on which a guarantee depends goes through Files.Sync or Files.SyncDir and names its
// Promise, the rule that would be broken without it. A test skips the syncs of each Promise in turn
// and must detect a violation. Syncs of files that can be rebuilt have a comment instead.
//
// This package knows nothing about segments or the journal, and it starts no background work.
package durable

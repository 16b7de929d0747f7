// Package storage defines the scenarios of disks, log directories, recovery, retention and compaction.
package storage

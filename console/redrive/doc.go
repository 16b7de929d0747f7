// Package redrive sends dead letters back to their original topics. The console and the command line share it.
//
// A redrive remembers the offsets of the letters that it has sent, in the same transactions as their records. All
// users and all redrives of a dead letter topic share that memory, so each letter is sent once. A record that
// fails again is a new letter at a new offset.
package redrive

// Package auditlog writes the audit log of a node to a file, and copies that file to a topic.
//
// The file is the source of truth. Each line contains the hash of the previous line, and the chain
// continues across rotations and restarts. Package audit defines the format.
package auditlog

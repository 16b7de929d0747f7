// Package audit implements "moldau audit", which verifies the hash chain of an
// audit log in files or in a topic.
package audit

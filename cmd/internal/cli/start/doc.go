// Package start implements "moldau start". It merges a properties file,
// environment variables and flags into a broker configuration, and passes the
// result to package node.
package start

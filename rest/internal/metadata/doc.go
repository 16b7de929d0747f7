// Package metadata reads the brokers, topics and offset ranges that the REST Proxy needs, with the
// client of a caller.
package metadata

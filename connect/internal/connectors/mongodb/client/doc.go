// Package client connects the MongoDB connectors to a deployment through MongoDB's Go driver.
//
// The driver discovers and monitors the servers, authenticates, and retries writes. This package
// decides what a connection string may ask of the worker's host, explains why no server is available,
// and exchanges documents in their encoded form. After a transient error, the caller closes the Conn
// and dials again.
package client

// Package operations has the clients that change topics, settings and voters as an operator does,
// and the clients that read from the controllers.
package operations

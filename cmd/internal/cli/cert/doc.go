// Package cert implements "moldau cert", a small certificate authority that
// issues and renews TLS certificates for nodes and clients.
package cert

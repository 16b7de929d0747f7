// Package sasl implements the server and client sides of the SASL mechanisms PLAIN (RFC 4616),
// SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677), and OAUTHBEARER (RFC 7628).
//
// It does not store passwords or validate tokens; callers pass functions for that. An exchange only
// maps input bytes to output bytes, and uses no connection or clock.
//
// An authentication error never reveals whether the user or the password was wrong.
package sasl

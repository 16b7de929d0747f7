// Package identity holds the short-lived credentials with which a process calls a cloud.
//
// A Source caches one credential and renews it early. Its failures are of type *Error, which tells an
// outage of the token service from a rejected or missing credential. A Monitor exports the state of
// all credentials as metrics.
//
// The packages googleid, azureid and httpclient/awsconfig connect the vendors' libraries. The errors
// of those libraries can quote secrets, so an *Error never wraps one.
package identity

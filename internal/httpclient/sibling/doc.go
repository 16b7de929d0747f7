// Package sibling finds another Moldau service, and decides which credentials it receives.
//
// Any program could be listening on a default port. Credentials therefore go only to an address that
// the configuration, the node or the cluster has provided. A service's own password goes only to the
// registry of its node or host.
package sibling

// Package security defines the scenarios of ACLs, encryption and tenants. The core guest omits it.
package security

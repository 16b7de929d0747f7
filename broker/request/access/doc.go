// Package access decides who a client is, what it may do and how much it may use.
//
//   - [Logins] authenticates connections with SASL, including delegation tokens.
//   - [Access] compiles the ACLs. [Permissions] applies them to one caller and writes the audit log.
//   - An [AuthorizeFunc] removes the denied parts from a request before its handler runs.
//   - [Quotas] throttles users and client IDs, and [TenantLimiter] enforces the limits of tenants.
//
// The decisions depend only on the connection, the request, the metadata image and the clock. The
// package does not call shards, coordinators or the controller.
package access

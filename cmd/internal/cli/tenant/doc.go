// Package tenant implements the commands that manage tenants and topic policies.
package tenant

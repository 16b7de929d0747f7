// Package validation tests the broker's schema validation with real nodes, registries and clients.
package validation

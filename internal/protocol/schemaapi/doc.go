// Package schemaapi defines schema validation in the broker (ADR 0109): its topic properties, its
// requests, and the interface through which a broker looks up schemas without importing the registry.
package schemaapi

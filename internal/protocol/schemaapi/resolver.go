package schemaapi

import (
	"context"

	"github.com/moldau/moldau/clock"
)

// ID identifies the schema of a key or a value.
type ID struct {
	Number int32
	GUID   [16]byte // takes precedence if it is not zero
}

// Query asks whether the keys or the values of a topic may use a schema.
type Query struct {
	Topic    string
	Key      bool
	Strategy string
	ID       ID
}

// Schema is the result of a Query. It is immutable, and its functions are safe for concurrent use.
type Schema struct {
	// Rejection is set, instead of the other fields, if no record may use the schema.
	Rejection error
	// Subject is set if only some Protobuf messages of the schema are registered. It rejects the others.
	Subject func(payload []byte) error
	// Payload validates a payload. It subtracts its steps from work, and fails if too few are left.
	Payload func(payload []byte, work *int) error
}

// Resolver looks up schemas. It is safe for concurrent use.
type Resolver interface {
	// Resolve returns a result that reflects all registrations before the call. With an error, it may
	// also return a schema from older data. That schema can admit records, but proves no ID invalid.
	Resolve(ctx context.Context, q Query) (*Schema, error)
}

// Broker is what a broker offers to its Resolver.
type Broker struct {
	Clock clock.Clock
	// Topic is the registry's topic, and Read sends a request to its leader.
	Topic string
	Read  func(ctx context.Context, r Read) (*Page, error)
	// ParsedBytes limits the memory of parsed schemas. Zero selects the default.
	ParsedBytes int64
}

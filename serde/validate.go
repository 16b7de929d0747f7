package serde

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/serde/schema"
)

const (
	// payloadDepthMax limits the nesting of a validated payload. Protobuf's parsers have the same limit.
	payloadDepthMax = 100
	// pathDepthMax limits the field names in an error.
	pathDepthMax = 10
)

var (
	errTooDeep     = fmt.Errorf("it is nested more than %d levels deep", payloadDepthMax)
	errTooMuchWork = errors.New("its validation exceeds the limit on work")
	errNotUTF8     = errors.New("a string is not valid UTF-8")
)

// NewValidator returns a function that checks untrusted payloads against a schema. The function is safe
// for concurrent use. It subtracts its steps, of roughly ten nanoseconds each, from work, and fails if
// too few are left. clk measures the patterns of a JSON Schema that need backtracking.
func NewValidator(s schema.Schema, clk clock.Clock) (func(payload []byte, work *int) error, error) {
	switch s := s.(type) {
	case *schema.AvroSchema:
		return func(payload []byte, work *int) error { return validateAvro(s.Root, payload, work) }, nil
	case *schema.JSONSchema:
		root, err := compileJSON(s)
		return (&jsonValidator{root: root, clock: clk}).validate, err
	case *schema.ProtobufSchema:
		f, err := newProtobufFormat(s, "")
		return f.validate, err
	}
	return nil, fmt.Errorf("no validator for schemas of type %s", s.Type())
}

// RecordName returns the name that RecordNameStrategy uses for a payload. Only for Protobuf does it depend
// on the payload. It returns "" if there is no such name.
func RecordName(s schema.Schema, payload []byte) string {
	file, ok := s.(*schema.ProtobufSchema)
	if !ok {
		return s.Name()
	}
	indexes, _, err := splitIndexes(payload)
	name, found := file.File.MessageName(indexes)
	if err != nil || !found {
		return ""
	}
	return name
}

// spend subtracts steps from work.
func spend(work *int, steps int) error {
	*work = max(*work-steps, -1)
	if *work < 0 {
		return errTooMuchWork
	}
	return nil
}

// inField adds a field's name to an error.
func inField(name string, depth int, err error) error {
	if depth > pathDepthMax {
		return err
	}
	return fmt.Errorf("%.100s: %w", name, err)
}

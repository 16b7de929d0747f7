package serde

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// jsonFormat handles payloads that are already JSON. It validates values against the schema when it
// encodes them, but not when it decodes them.
type jsonFormat struct{ compiled *jsonschema.Schema }

func newJSONFormat(s *schema.JSONSchema) (*jsonFormat, error) {
	compiled, err := compileJSON(s)
	return &jsonFormat{compiled: compiled}, err
}

func (f *jsonFormat) toJSON(payload []byte) ([]byte, error) {
	v, err := tree.Parse(string(payload))
	if err != nil {
		return nil, err
	}
	return v.Append(nil, tree.Decimal), nil
}

func (f *jsonFormat) fromJSON(text []byte) ([]byte, error) {
	payload, document, err := normalizeJSON(text)
	if err != nil {
		return nil, err
	}
	err = f.compiled.Validate(document)
	if err != nil {
		return nil, invalidDocument(err)
	}
	return payload, nil
}

// libraryNumber returns an int64 if it can, because the library formats each number before it compares it.
func libraryNumber(text []byte, n int64, small bool) (any, error) {
	if small {
		return n, nil
	}
	return json.Number(text), nil
}

// invalidDocument returns an error that lists each location that does not match the schema, with
// the reason.
func invalidDocument(err error) error {
	invalid, ok := err.(*jsonschema.ValidationError)
	if !ok {
		return err
	}
	printer := message.NewPrinter(language.English)
	var reasons []string
	var visit func(e *jsonschema.ValidationError)
	visit = func(e *jsonschema.ValidationError) {
		const reasonsMax = 10
		if len(e.Causes) == 0 && len(reasons) < reasonsMax {
			reason := withoutAddedType(e.ErrorKind).LocalizedString(printer)
			if len(e.InstanceLocation) > 0 {
				reason = strings.Join(e.InstanceLocation, ".") + ": " + reason
			}
			reasons = append(reasons, reason)
		}
		for _, c := range e.Causes {
			visit(c)
		}
	}
	visit(invalid)
	return fmt.Errorf("the value does not match the schema: %s", strings.Join(reasons, "; "))
}

func (f *jsonFormat) marshal(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return f.fromJSON(text)
}

func (f *jsonFormat) unmarshal(payload []byte, into any) error { return json.Unmarshal(payload, into) }

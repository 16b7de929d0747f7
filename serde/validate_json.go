package serde

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	// documentStepsMax limits the work for one document, and thus the memory of the library's errors.
	documentStepsMax = 1 << 24
	// valueSteps is the work to parse one value. The parser rejects more than valuesMax.
	valueSteps = 32
	valuesMax  = 1 << 19
	// exponentDigitsMax limits the exponent of a number, which the library expands to all its digits.
	exponentDigitsMax = 3
)

// jsonValidator validates untrusted documents.
type jsonValidator struct {
	root         *jsonschema.Schema
	clock        clock.Clock
	patternSizes sync.Map // the number of instructions of each *regexp.Regexp
}

func (j *jsonValidator) validate(payload []byte, work *int) error {
	// The parsed document takes memory in proportion to its values, so they are charged first.
	values := bytes.Count(payload, []byte(",")) + bytes.Count(payload, []byte("[")) + bytes.Count(payload, []byte("{"))
	err := spend(work, len(payload)+valueSteps*min(values, valuesMax))
	if err != nil {
		return err
	}
	if !utf8.Valid(payload) {
		return errNotUTF8
	}
	parsed, err := tree.ParseUnique(string(payload)) // readers disagree on which of two members counts
	if err != nil {
		return fmt.Errorf("it is not JSON: %w", err)
	}
	document, err := jsonDocument(parsed, 0)
	if err != nil {
		return err
	}
	allowed := min(*work, documentStepsMax)
	m := jsonMeter{jsonValidator: j, left: allowed}
	m.visit(j.root, document)
	*work -= allowed - m.left
	if m.err != nil {
		return m.err
	}
	return invalidDocument(j.root.Validate(document))
}

// jsonDocument converts a value to the library's form.
func jsonDocument(v *tree.Value, depth int) (document any, err error) {
	if depth > payloadDepthMax {
		return nil, errTooDeep
	}
	switch v.Kind {
	case tree.Bool:
		return v.Text == "true", nil
	case tree.String:
		return v.Text, nil
	case tree.Number:
		if e := strings.IndexAny(v.Text, "eE"); e >= 0 && len(strings.TrimLeft(v.Text[e+1:], "+-0")) > exponentDigitsMax {
			return nil, fmt.Errorf("the exponent of a number has more than %d digits", exponentDigitsMax)
		}
		return json.Number(v.Text), nil
	case tree.Array:
		list := make([]any, len(v.Members))
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = jsonDocument(&v.Members[i].Value, depth+1)
		}
		return list, err
	case tree.Object:
		object := make(map[string]any, len(v.Members))
		for i := 0; i < len(v.Members) && err == nil; i++ {
			object[v.Members[i].Name], err = jsonDocument(&v.Members[i].Value, depth+1)
		}
		return object, err
	}
	return nil, nil
}

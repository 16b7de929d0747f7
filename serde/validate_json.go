package serde

import (
	"bytes"
	"fmt"
	"sync"
	"unicode/utf8"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/codec/jsonscan"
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
	// numberLenMax is Jackson's limit on the characters of a number.
	numberLenMax = 1000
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
	document, err := jsonDocument(payload)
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

// jsonDocument parses a payload into the library's form. It rejects two members with the same name, because readers
// disagree on which of them counts.
func jsonDocument(payload []byte) (any, error) {
	s := jsonscan.Scanner{Data: payload, DepthMax: payloadDepthMax}
	document := s.Value(jsonscan.Form{Number: limitedNumber, Unique: true, ValuesMax: valuesMax})
	s.End()
	if s.Err == nil {
		return document, nil
	}
	_, err := tree.ParseUnique(string(payload)) // its errors have a line and a column
	if err != nil {
		return nil, fmt.Errorf("it is not JSON: %w", err)
	}
	return nil, s.Err
}

// limitedNumber is like libraryNumber, but rejects a number that is expensive to compare.
func limitedNumber(text []byte, n int64, small bool) (any, error) {
	if len(text) > numberLenMax {
		return nil, fmt.Errorf("a number has more than %d characters", numberLenMax)
	}
	e := max(bytes.IndexByte(text, 'e'), bytes.IndexByte(text, 'E'))
	if e >= 0 && len(bytes.TrimLeft(text[e+1:], "+-0")) > exponentDigitsMax {
		return nil, fmt.Errorf("the exponent of a number has more than %d digits", exponentDigitsMax)
	}
	return libraryNumber(text, n, small)
}

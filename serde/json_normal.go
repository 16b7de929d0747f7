package serde

import (
	"bytes"
	"errors"
	"strings"

	"github.com/moldau/moldau/internal/codec/jsonscan"
	"github.com/moldau/moldau/internal/schema/tree"
)

// normalDepthMax is below the limit of package tree, which words the error for a deeper text.
const normalDepthMax = 500

var errNotNormal = errors.New("the number has another normal form")

// normalizeJSON returns a text as Jackson would print it, and its value in the form of the validating library.
// Most programs write that form, so only other texts pass through a tree.
func normalizeJSON(text []byte) (payload []byte, document any, err error) {
	if isCompact(text) {
		in := jsonscan.Scanner{Data: text, DepthMax: normalDepthMax}
		document = in.Value(jsonscan.Form{Number: normalNumber, Unique: true, ValuesMax: valuesMax / 2})
		in.End()
		if in.Err == nil {
			return bytes.Clone(text), document, nil
		}
	}
	v, err := tree.Parse(string(text))
	if err != nil {
		return nil, nil, err
	}
	payload = v.Append(nil, tree.Decimal)
	in := jsonscan.Scanner{Data: payload, DepthMax: jsonscan.StandardDepth}
	return payload, in.Value(jsonscan.Form{Number: libraryNumber}), nil // the tree has checked the syntax
}

// isCompact reports whether a text has no whitespace between its tokens, and no escape that has another normal form.
func isCompact(text []byte) bool {
	inString := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
			if inString {
				i = jsonscan.PlainEnd(text, i+1) - 1
			}
		case c == '\\':
			i++
			if i == len(text) || strings.IndexByte(`"\bfnrt`, text[i]) < 0 {
				return false
			}
		case c <= ' ' && !inString:
			return false
		}
	}
	return true
}

// normalNumber is like libraryNumber, but accepts only a number that package tree would print unchanged.
func normalNumber(text []byte, n int64, small bool) (any, error) {
	if small && n != 0 {
		return n, nil
	}
	if len(text) >= numberLenMax || tree.Decimal(string(text)) != string(text) {
		return nil, errNotNormal
	}
	return libraryNumber(text, n, small)
}

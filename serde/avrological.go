package serde

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

func logicalOf(t *schema.AvroType) logical.Type {
	name, precision, scale := t.Logical()
	return logical.Type{Name: name, Precision: precision, Scale: scale, Size: t.Size}
}

// numberBytesMax is the length of the longest number that tree.Parse accepts.
const numberBytesMax = 1000

// decimalValue returns the JSON form of a decimal: a number, or a string if it is too long for one.
func decimalValue(text string) tree.Value {
	if len(text) > numberBytesMax {
		return tree.Value{Kind: tree.String, Text: text}
	}
	return tree.Value{Kind: tree.Number, Text: text}
}

// hasBaseForm reports whether v has the JSON form of the base type of t, or t has no logical type.
func hasBaseForm(t *schema.AvroType, v *tree.Value) bool {
	switch {
	case logicalOf(t).Name == "":
		return true
	case t.Kind == "int" || t.Kind == "long":
		return v.Kind == tree.Number
	}
	return v.Kind == tree.String && (t.Kind != "fixed" || utf8.RuneCountInString(v.Text) == t.Size)
}

// baseBytes converts a string of characters up to U+00FF to bytes.
func baseBytes(text string) (b []byte, ok bool) {
	b = make([]byte, 0, len(text))
	for _, c := range text {
		if c > 0xff {
			return nil, false
		}
		b = append(b, byte(c))
	}
	return b, true
}

// pointNumber matches a number with digits on both sides of a decimal point. The bytes of a decimal
// almost never match.
var pointNumber = regexp.MustCompile(`\d\.\d`)

// logicalBytes returns the encoded value for a logical type on bytes or fixed. v is the text of the
// logical type, or a string of bytes as in Avro's JSON encoding.
func logicalBytes(t *schema.AvroType, l logical.Type, v *tree.Value) ([]byte, error) {
	parsed, err := l.ParseBytes(v.Text)
	raw, ok := baseBytes(v.Text)
	if !ok || !hasBaseForm(t, v) || l.CheckBytes(raw) != nil {
		return parsed, err
	}
	if !typed(v.Text) {
		return raw, nil
	}
	if !l.IsDecimal() {
		return parsed, err
	}
	asBytes, _ := l.FormatBytes(raw)
	if _, err := logical.ParseDecimal(v.Text); err != nil {
		return nil, fmt.Errorf("%w (as a string of bytes, it would mean %s)", err, asBytes)
	}
	if pointNumber.MatchString(v.Text) {
		return parsed, err
	}
	return nil, errors.New("it is ambiguous, because as a string of bytes it means " + asBytes + ": write the number without quotes")
}

// typed reports whether a string is more likely to be a person's input than encoded bytes.
func typed(text string) bool {
	if _, err := logical.ParseDecimal(strings.TrimSpace(text)); err == nil {
		return true
	}
	return !strings.ContainsFunc(text, func(c rune) bool { return (c < ' ' || c > '~') && c != '£' && c != '¥' })
}

// eachType calls f once for each type within root.
func eachType(root *schema.AvroType, f func(*schema.AvroType)) {
	seen := map[*schema.AvroType]bool{}
	var visit func(t *schema.AvroType)
	visit = func(t *schema.AvroType) {
		if t == nil || seen[t] {
			return
		}
		seen[t] = true
		f(t)
		visit(t.Items)
		for _, b := range t.Branches {
			visit(b)
		}
		for _, field := range t.Fields {
			visit(field.Type)
		}
	}
	visit(root)
}

// needsCheck reports whether a schema has a logical type whose values package avro does not check.
func needsCheck(root *schema.AvroType) (found bool) {
	eachType(root, func(t *schema.AvroType) {
		l := logicalOf(t)
		found = found || l.IsTimeOfDay() || l.Name == "uuid" && t.Kind == "string"
	})
	return found
}

// withValidLogicalTypes returns a schema without the logical types that the specification requires
// readers to ignore. Package avro rejects or applies some of them.
func withValidLogicalTypes(text string) (string, error) {
	s, err := schema.ParseStored(schema.Avro, text)
	if err != nil {
		return "", err
	}
	eachType(s.(*schema.AvroSchema).Root, func(t *schema.AvroType) {
		if logicalOf(t).Name == "" {
			t.Props = slices.DeleteFunc(t.Props, func(m tree.Member) bool {
				return m.Name == "logicalType" || m.Name == "precision" || m.Name == "scale"
			})
		}
	})
	return s.Format("resolved"), nil
}

// Package logical converts values of Avro's logical types between their base types and text. A
// conversion never rounds: a value that does not fit its type is an error. Package serde uses it for
// JSON, Connect for its converters, and SQL for its decimals.
//
// An error describes the cause without the value and the field, which the caller adds.
package logical

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/google/uuid"
)

// Type is a logical type that is valid for its base type. The zero value means no logical type.
type Type struct {
	Name             string // as in the Avro specification, such as "timestamp-millis"
	Precision, Scale int    // of a decimal
	Size             int    // of a fixed base type, or 0
}

func (t Type) String() string {
	if t.Name == "decimal" {
		return fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	}
	return t.Name
}

// IsDecimal reports whether the type is decimal or big-decimal.
func (t Type) IsDecimal() bool { return t.Name == "decimal" || t.Name == "big-decimal" }

// FormatBytes returns the text for a value whose base type is bytes or fixed. ok is false if the
// value has no text.
func (t Type) FormatBytes(b []byte) (text string, ok bool) {
	switch {
	case t.IsDecimal():
		d, err := t.DecodeDecimal(b)
		if err != nil {
			return "", false
		}
		return d.String(), true
	case t.Name == "uuid" && len(b) == 16:
		return uuid.UUID(b).String(), true
	case t.Name == "duration" && len(b) == 12:
		return formatDuration(b), true
	}
	return "", false
}

// ParseBytes is the inverse of FormatBytes.
func (t Type) ParseBytes(text string) ([]byte, error) {
	switch t.Name {
	case "uuid":
		return parseUUID(text)
	case "duration":
		return parseDuration(text)
	}
	d, err := ParseDecimal(text)
	if err != nil {
		return nil, err
	}
	return t.EncodeDecimal(d)
}

// CheckBytes returns an error if an encoded value does not fit a decimal type.
func (t Type) CheckBytes(b []byte) error {
	if !t.IsDecimal() {
		return nil
	}
	if len(b) == 0 {
		return errors.New("it is empty")
	}
	d, err := t.DecodeDecimal(b)
	if err == nil {
		_, err = t.EncodeDecimal(d)
	}
	return err
}

func parseUUID(text string) ([]byte, error) {
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(b) != 16 || len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
		return nil, errors.New("use the form 123e4567-e89b-12d3-a456-426614174000")
	}
	return b, nil
}

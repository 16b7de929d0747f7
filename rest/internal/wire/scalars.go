package wire

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// The types in this file accept a scalar with or without quotes, as Confluent's clients expect.

// Text is a string that also accepts a number or a boolean.
type Text string

// UnmarshalJSON implements json.Unmarshaler.
func (t *Text) UnmarshalJSON(text []byte) (err error) {
	switch text[0] {
	case '{', '[':
		return errors.New("it must be a string")
	case 'n':
		text = nil
	case '"':
		text, err = jsontext.AppendUnquote(nil, text)
	}
	*t = Text(text)
	return err
}

// Millis parses a timestamp, and returns the milliseconds since the Unix epoch.
func (t Text) Millis() (int64, error) {
	at, err := time.Parse(time.RFC3339, string(t))
	if err != nil || at.UnixMilli() < 0 {
		return 0, Errorf(http.StatusBadRequest, "The timestamp %q must have the form 2026-01-31T12:00:00Z, and must not be before 1970.", t)
	}
	return at.UnixMilli(), nil
}

// Number is an optional integer.
type Number[T int32 | int64] struct {
	Value T
	Given bool
}

// UnmarshalJSON implements json.Unmarshaler.
func (n *Number[T]) UnmarshalJSON(text []byte) error {
	if text[0] == 'n' {
		return nil
	}
	value, err := strconv.ParseInt(string(bytes.Trim(text, `"`)), 10, 64)
	if err != nil || int64(T(value)) != value {
		return fmt.Errorf("it must be an integer of type %T", n.Value)
	}
	*n = Number[T]{T(value), true}
	return nil
}

// Or returns the value, or fallback if none was given.
func (n Number[T]) Or(fallback T) T {
	if n.Given {
		return n.Value
	}
	return fallback
}

package hosted

import (
	"errors"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// ParseSince parses the start of a source's history: a date or a time, which is in UTC unless it has
// an offset. It returns the zero time for an empty text.
func ParseSince(text string) (time.Time, error) {
	for _, layout := range []string{time.DateOnly, time.DateTime, time.RFC3339} {
		if t, err := time.Parse(layout, text); err == nil || text == "" {
			return t.UTC(), nil
		}
	}
	return time.Time{}, errors.New("must have the form 2024-01-31 or 2024-01-31T12:00:00Z")
}

// SinceKey returns the definition of a property that ParseSince parses.
func SinceKey(name string) sdk.Key {
	return sdk.Key{
		Name: name, Group: "Source", Doc: "The UTC date or time of the oldest change to read at the first start. By default, all records are read.",
		Check: func(text string) error { _, err := ParseSince(text); return err },
	}
}

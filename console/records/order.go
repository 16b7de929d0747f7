package records

import (
	"bytes"
	"regexp"
	"strconv"
	"time"

	"github.com/moldau/moldau/internal/codec/logical"
)

// compareExactly distinguishes numbers that are equal as floats, such as 19-digit IDs and decimals.
func compareExactly(a, b string) int {
	const scaleMax = 1000 // limits the work for a number such as 1e-99999
	x, errX := logical.ParseDecimal(a)
	y, errY := logical.ParseDecimal(b)
	if errX != nil || errY != nil || max(x.Scale, y.Scale) > scaleMax {
		return 0
	}
	x, errX = x.Rescale(max(x.Scale, y.Scale))
	y, errY = y.Rescale(max(x.Scale, y.Scale))
	if errX != nil || errY != nil {
		return 0
	}
	return x.Unscaled.Cmp(y.Unscaled)
}

// timeLayouts are the accepted timestamp formats.
var timeLayouts = [...]string{time.RFC3339Nano, "2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02"}

// zoneLabel matches a timestamp that ends with a zone as the pages display it, such as UTC-3:30.
var zoneLabel = regexp.MustCompile(`^(.*) UTC(?:([+-])(1?\d)(?::([0-5]\d))?)?$`)

// parseDate parses a date with an optional time of day. The zone applies if text states none.
func parseDate(text string, zone *time.Location) (at time.Time, ok bool) {
	if m := zoneLabel.FindStringSubmatch(text); m != nil {
		hours, _ := strconv.Atoi(m[2] + m[3]) // a missing number is 0
		minutes, _ := strconv.Atoi(m[2] + m[4])
		text, zone = m[1], time.FixedZone("", hours*3600+minutes*60)
	}
	for _, layout := range timeLayouts {
		if at, err := time.ParseInLocation(layout, text, zone); err == nil {
			return at, true
		}
	}
	return at, false
}

// textOrder returns a function that compares the text of a field with want. If both are timestamps
// or times of day, it compares them as times, so that their offsets and fractions may differ. If
// the field has an offset and want has none, want is in the given zone.
func textOrder(want string, zone *time.Location) func(got []byte) int {
	layouts := map[string]*time.Location{time.RFC3339: zone, "2006-01-02T15:04:05": time.UTC}
	wanted := map[string]time.Time{}   // by the layout of the field
	for field, zone := range layouts { //det:ok builds a map
		if at, ok := parseDate(want, zone); ok {
			wanted[field] = at
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if at, err := time.Parse(layout, want); err == nil {
			wanted[time.TimeOnly] = at
		}
	}
	wantBytes := []byte(want)
	return func(got []byte) int {
		for layout, at := range wanted { //det:ok at most one layout matches
			if t, err := time.Parse(layout, string(got)); err == nil {
				return t.Compare(at)
			}
		}
		return bytes.Compare(got, wantBytes)
	}
}

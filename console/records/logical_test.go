package records

import (
	"testing"
	"time"
)

func TestScalarWithSchemaIsDisplayed(t *testing.T) {
	if got := decoded(`12.34`).View(nil, true).Value; got.Form != "json" || got.Text != "12.34" {
		t.Errorf("got %+v", got)
	}
}

func TestFilterComparesLogicalTypes(t *testing.T) {
	r := decoded(`{"price":{"bytes":12.30},"big":1234567890.123456789012,"at":"2026-12-24T18:30:00.000Z",` +
		`"local":"2026-12-24T18:30:00.000","day":"2026-12-24","clock":"18:30:00.000"}`)
	for text, want := range map[string]bool{
		`value.price = 12.3`: true, `value.price > 12.29`: true, `12.30`: true,
		`value.big = 1234567890.123456789013`: false, `value.big < 1234567890.123456789013`: true,
		`value.at = "2026-12-24T18:30:00Z"`: true, `value.at = "2026-12-24T20:30:00+02:00"`: true, `value.at >= "2026-12-24T18:30:00Z"`: true,
		`value.at = "2026-12-24 19:30"`: true, `value.at != "2026-12-24 19:30"`: false, `value.at > "2026-12-24 19:00"`: true,
		`value.at = "2026-12-24 20:30:00.000 UTC+2"`: true, `value.at = "2026-12-24 15:00 UTC-3:30"`: true, `value.at = "2026-12-24 18:30 UTC"`: true,
		`value.local = "2026-12-24 18:30"`: true, `value.day = "2026-12-24"`: true, `value.day < "2027-01-01"`: true,
		`value.clock = "18:30"`: true, `value.clock > "18:30:00"`: false,
	} {
		if f, err := ParseFilter(text, time.FixedZone("", 3600)); err != nil || f(r) != want {
			t.Errorf("%s: want %v (%v)", text, want, err)
		}
	}
}

package fields_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/moldau/moldau/streams/internal/fields"
)

func TestLostMembers(t *testing.T) {
	type sum struct{ Sum int }
	type total struct{ Total int }
	type tagged struct {
		Total int `json:"sum,omitempty"`
	}
	type ignored struct {
		Sum int `json:"-"`
	}
	type extended struct {
		*sum
		Count int
	}
	type tree struct {
		Sum      int
		Children []tree
	}
	for name, c := range map[string]struct {
		was, now any
		lost     string
	}{
		"renamed":          {sum{}, &total{}, "Sum"},
		"kept by a tag":    {sum{}, tagged{}, ""},
		"omitted by a tag": {sum{}, ignored{}, "Sum"},
		"embedded":         {sum{}, extended{}, ""},
		"removed":          {extended{}, total{}, "Count Sum"},
		"in a list":        {struct{ All []sum }{}, struct{ All []total }{}, "All.Sum"},
		"in a map":         {map[string]sum{}, map[string]total{}, "*.Sum"},
		"read as a map":    {sum{}, map[string]int{}, ""},
		"decodes itself":   {sum{}, json.RawMessage{}, ""},
		"recursive":        {tree{}, sum{}, "Children"},
	} {
		was, now := fields.MembersOf(reflect.TypeOf(c.was)), fields.MembersOf(reflect.TypeOf(c.now))
		if lost := strings.Join(was.Lost(now), " "); lost != c.lost {
			t.Errorf("%s: the lost members are %q, want %q", name, lost, c.lost)
		}
	}
}

package extremes

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
)

func TestValuesIncludeTheEdges(t *testing.T) {
	for name, want := range map[string]struct{ valid, invalid string }{
		"compression.lz4.level":     {"1 17", "0 18"},
		"segment.ms":                {"1 9223372036854775807", "0 9223372036854775808"},
		"min.cleanable.dirty.ratio": {"0 1", "-1 NaN"},
		"compression.type":          {"uncompressed producer", ""},
	} {
		valid, invalid := Values(config.Lookup(config.ScopeTopic, name))
		misses := func(got []string, want string) bool {
			return slices.ContainsFunc(strings.Fields(want), func(v string) bool { return !slices.Contains(got, v) })
		}
		if misses(valid, want.valid) || misses(invalid, want.invalid) {
			t.Errorf("%s has the valid values %v and the invalid values %v, want at least %+v", name, valid, invalid, want)
		}
	}
}

func TestEachLimitMatchesASetting(t *testing.T) {
	all := append(Settings(config.ScopeTopic), Settings(config.ScopeBroker)...)
	for _, l := range limits() {
		for _, pattern := range strings.Fields(l.names) {
			if !slices.ContainsFunc(all, func(s Setting) bool { return matches(pattern, s.Name) }) {
				t.Errorf("no setting matches %s", pattern)
			}
		}
	}
	drawn := slices.DeleteFunc(slices.Clone(all), func(s Setting) bool { return len(s.Brief) == 0 })
	t.Logf("%d of %d settings are drawn", len(drawn), len(all))
}

func TestStretchChangesOnlyTaggedFields(t *testing.T) {
	type client struct {
		Wait  time.Duration `range:"1s,1s"`
		Bytes int32         `range:"7,7"`
		Other int
	}
	got, _ := Stretch[any](rand.New(rand.NewPCG(1, 1)), client{Other: 3}, 1)
	if want := (client{time.Second, 7, 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

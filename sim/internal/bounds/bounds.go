// Package bounds chooses the values that package bound returns in a run: tiny sizes and counts, and
// counters that start near an edge of their type.
package bounds

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/simhook/simcore"
)

// Option overrides the seed's choices. The zero value overrides nothing.
type Option struct {
	none, all bool
	rules     []rule // the last rule that matches a name applies
}

// rule forces or prevents the change of one bound or counter.
type rule struct {
	name       string
	off, fixed bool
	value      int64 // if fixed
}

// Parse parses a comma-separated list. "none" changes nothing and "all" changes everything, except
// for the other entries. NAME changes one bound or counter, NAME:VALUE sets it, and -NAME keeps
// its production value.
func Parse(text string) (o Option, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		if entry == "none" || entry == "all" {
			o.none, o.all = entry == "none", entry == "all"
			continue
		}
		var r rule
		var value string
		r.name, value, r.fixed = strings.Cut(entry, ":")
		r.name, r.off = strings.CutPrefix(r.name, "-")
		if r.fixed {
			r.value, err = strconv.ParseInt(value, 10, 64)
		}
		if err != nil || r.name == "" || r.fixed && (r.off || r.value < 1) {
			return Option{}, fmt.Errorf("invalid entry %q in bounds: must be none, all, NAME, -NAME, or NAME:VALUE with a positive value", entry)
		}
		o.rules = append(o.rules, r)
	}
	return o, nil
}

// Names returns the names that the option lists.
func (o Option) Names() (names []string) {
	for _, r := range o.rules {
		names = append(names, r.name)
	}
	return names
}

// Config configures a Chooser.
type Config struct {
	Option  Option
	Streams simcore.Streams
	// Exempt is true if only the option may change values.
	Exempt bool
	// Kept lists the names that only an entry with that name may change.
	Kept []string
	// Favored lists the bounds that most runs change.
	Favored []string
	// Trace receives a line for each changed value.
	Trace func(string)
}

// Chooser implements bound.Chooser. Each name has its own random stream, so a choice depends neither
// on the order of use nor on the other names.
type Chooser struct {
	cfg Config
	// shrinks and raises are the percentages of bounds and of counters that the run changes.
	shrinks, raises int
	favors          int // replaces shrinks for the favored bounds
}

// New returns the Chooser of a run. Some runs change few values, so that no small bound always
// hides the code behind it.
func New(cfg Config) *Chooser {
	draw := cfg.Streams.Stream("share")
	c := &Chooser{cfg: cfg, shrinks: [...]int{0, 15, 40, 70}[draw.IntN(4)], raises: [...]int{0, 25, 60}[draw.IntN(3)], favors: 80}
	switch {
	case cfg.Option.all:
		c.shrinks, c.raises, c.favors = 100, 100, 100
	case cfg.Option.none, cfg.Exempt:
		c.shrinks, c.raises, c.favors = 0, 0, 0
	}
	return c
}

// Bound implements bound.Chooser.
func (c *Chooser) Bound(name string, least, most int64) (int64, bool) {
	draw, share := c.cfg.Streams.Stream(name), c.shrinks
	if slices.Contains(c.cfg.Favored, name) {
		share = c.favors
	}
	return c.choose(name, draw.IntN(100) < share, between(draw, least, most))
}

// distanceMax is the maximum distance of a counter from its edge. Most distances are much smaller.
const distanceMax = 200

// Counter implements bound.Chooser.
func (c *Chooser) Counter(name string, edges []int64) (int64, bool) {
	draw := c.cfg.Streams.Stream(name)
	return c.choose(name, draw.IntN(100) < c.raises, edges[draw.IntN(len(edges))]-(between(draw, 1, distanceMax)-1))
}

// choose applies the configuration to the seed's choice, and traces the result.
func (c *Chooser) choose(name string, changed bool, value int64) (int64, bool) {
	changed = changed && !slices.Contains(c.cfg.Kept, name)
	for _, r := range c.cfg.Option.rules {
		if r.name != name {
			continue
		}
		if changed = !r.off; r.fixed {
			value = r.value
		}
	}
	if changed {
		c.cfg.Trace(fmt.Sprintf("bounds=%s:%d", name, value))
	}
	return value, changed
}

// between draws a number from least to most. Each power of two in that range is about equally
// likely. least must be positive.
func between(draw *rand.Rand, least, most int64) int64 {
	low := least << draw.IntN(bits.Len64(uint64(most/least)))
	return low + draw.Int64N(min(low, most-low+1))
}

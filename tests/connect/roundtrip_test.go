package connect

import (
	"flag"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

var (
	seeds       = flag.String("seeds", "1-3", "the seeds of the round trip, as N or FIRST-LAST")
	seedTimeout = flag.Duration("seed-timeout", 0, "how long a difference may remain unchanged in the round trip (default 2m)")
	lifeEvents  = flag.String("events", "", "the events that the tests of the other side's life draw from, separated by commas (default all)")
)

// seedRange returns the value of -seeds.
func seedRange(t *testing.T) (first, last uint64) {
	from, to, isRange := strings.Cut(*seeds, "-")
	if !isRange {
		to = from
	}
	first, err := strconv.ParseUint(from, 10, 64)
	last, err2 := strconv.ParseUint(to, 10, 64)
	if err != nil || err2 != nil || last < first {
		t.Fatalf("invalid seeds %q: must be N or FIRST-LAST", *seeds)
	}
	return first, last
}

// TestRoundTrip copies generated tables through topics. MOLDAU_BINARY selects another binary.
func TestRoundTrip(t *testing.T) {
	first, last := seedRange(t)
	if testing.Short() {
		last = first
	}
	run := func(t *testing.T, engine *roundtrip.Engine, sources ...roundtrip.Source) {
		roundtrip.Test{Binary: node.Binary(t), Engine: engine, Sources: sources, Sink: roundtrip.SQLSink(), First: first, Last: last, Timeout: *seedTimeout}.Run(t)
	}
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		run(t, roundtrip.Postgres(t), roundtrip.Capture(), roundtrip.Capture(), roundtrip.Capture(), roundtrip.Polling())
	})
	t.Run("mysql", func(t *testing.T) {
		t.Parallel()
		run(t, roundtrip.MySQL(t), roundtrip.Polling())
	})
	t.Run("binlog", func(t *testing.T) {
		t.Parallel()
		run(t, roundtrip.MySQL(t), roundtrip.Binlog())
	})
}

// TestRoundTripConstrained copies captured changes to tables that have a foreign key and a second unique index.
func TestRoundTripConstrained(t *testing.T) {
	peer.Heavy(t)
	first, last := seedRange(t)
	run := func(t *testing.T, engine *roundtrip.Engine, source roundtrip.Source) {
		roundtrip.Test{
			Binary: node.Binary(t), Engine: engine, Sources: []roundtrip.Source{source}, Sink: roundtrip.SQLSink(),
			Constrained: true, First: first, Last: last, Timeout: *seedTimeout,
		}.Run(t)
	}
	t.Run("postgres", func(t *testing.T) { run(t, roundtrip.Postgres(t), roundtrip.Capture()) })
	t.Run("binlog", func(t *testing.T) { run(t, roundtrip.MySQL(t), roundtrip.Binlog()) })
}

// newLife returns a Life with the values of the flags.
func newLife(t *testing.T) roundtrip.Life {
	peer.Heavy(t)
	life := roundtrip.Life{Binary: node.Binary(t), Timeout: *seedTimeout}
	life.First, life.Last = seedRange(t)
	for _, event := range strings.FieldsFunc(*lifeEvents, func(r rune) bool { return r == ',' }) {
		life.Only = append(life.Only, roundtrip.Event(event))
	}
	return life
}

// TestDatabaseLife copies generated tables while their server fails over, freezes, or is restored.
func TestDatabaseLife(t *testing.T) {
	for _, test := range []struct {
		name   string
		engine func(*testing.T) *roundtrip.Engine
		source roundtrip.Source
	}{
		{"postgres", roundtrip.Postgres, roundtrip.Capture()}, {"binlog", roundtrip.MySQL, roundtrip.Binlog()}, {"polling", roundtrip.Postgres, roundtrip.Polling()},
	} {
		t.Run(test.name, func(t *testing.T) {
			life := newLife(t)
			life.Open = test.engine(t).Subjects(t, roundtrip.SQLSink(), test.source)
			life.Run(t)
		})
	}
}

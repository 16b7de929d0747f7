package connect

import (
	"flag"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/node"
)

var (
	seeds       = flag.String("seeds", "1-3", "the seeds of the round trip, as N or FIRST-LAST")
	seedTimeout = flag.Duration("seed-timeout", 0, "how long a difference may remain unchanged in the round trip (default 2m)")
)

// TestRoundTrip copies generated tables through topics. MOLDAU_BINARY selects another binary.
func TestRoundTrip(t *testing.T) {
	from, to, isRange := strings.Cut(*seeds, "-")
	if !isRange {
		to = from
	}
	first, err := strconv.ParseUint(from, 10, 64)
	last, err2 := strconv.ParseUint(to, 10, 64)
	if err != nil || err2 != nil || last < first {
		t.Fatalf("invalid seeds %q: must be N or FIRST-LAST", *seeds)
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

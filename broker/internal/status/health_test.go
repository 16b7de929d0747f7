package status

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/clock"
)

// TestHealthChecks checks the liveness result, the readiness result and the reported problems for
// each health state.
func TestHealthChecks(t *testing.T) {
	const (
		now  = clock.Mono(time.Hour)
		wall = int64(1_700_000_000_000) // 2023-11-14T22:13:20Z
	)
	ago := func(d time.Duration) clock.Mono { return now.Add(-d) }
	fault := errors.New("gone")
	for name, c := range map[string]struct {
		change        func(s *Health)
		live, healthy string
		troubles      []string
	}{
		"well":     {func(*Health) {}, "", "", nil},
		"starting": {func(s *Health) { *s = Health{Running: errors.New("starting"), Now: now} }, "", "starting", nil},
		"stuck shard": {func(s *Health) { s.Shard, s.Round = 3, ago(stuckAfter+time.Second) },
			"shard 3 has been stalled since 2023-11-14T22:12:49Z", "shard 3 has been stalled since 2023-11-14T22:12:49Z",
			[]string{"shard 3 has been stalled since 2023-11-14T22:12:49Z"}},
		"slow shard": {func(s *Health) { s.Round = ago(stuckAfter) }, "", "", nil},
		"fenced": {func(s *Health) { s.Contact.Fenced, s.Contact.FencedSince = true, ago(5*time.Second) },
			"", "fenced since 2023-11-14T22:13:15Z", []string{"fenced since 2023-11-14T22:13:15Z"}},
		"no controller": {func(s *Health) { s.Contact.Answered = ago(10 * time.Second) },
			"", "", []string{"no controller has responded since 2023-11-14T22:13:10Z"}},
		"another in its place": {func(s *Health) {
			s.Contact = uplink.Contact{Fenced: true, FencedSince: ago(5 * time.Second), Refused: errors.New("another")}
		}, "", "fenced since 2023-11-14T22:13:15Z", []string{"not registered (another) since 2023-11-14T22:13:15Z", "fenced since 2023-11-14T22:13:15Z"}},
		"late controller": {func(s *Health) { s.Contact.Answered = ago(9 * time.Second) }, "", "", nil},
		"wrong clock": {func(s *Health) { s.Contact.ClockAheadMs, s.Contact.ClockSince = -86_400_000, ago(5*time.Second) },
			"", "", []string{"the wall clock differs from the cluster's by 86400 s, so time-based expiration has been suspended since 2023-11-14T22:13:15Z"}},
		"hung sync": {func(s *Health) { s.dirs[1].sync = 4 * time.Second },
			"", "", []string{"log directory b has not finished a write or sync since 2023-11-14T22:13:16Z"}},
		"slow sync": {func(s *Health) { s.dirs[1].sync = 3 * time.Second }, "", "", nil},
		"one directory lost": {func(s *Health) {
			s.dirs[1].err, s.dirs[1].sync, s.lost = fault, time.Minute, []lostDir{{"b", ago(time.Minute), fault}}
		}, "", "", []string{"log directory b is offline (gone) since 2023-11-14T22:12:20Z"}},
		"all directories lost": {func(s *Health) { s.dirs[0].err, s.dirs[1].err = fault, fault }, "", "all 2 log directories are offline", nil},
		"everything": {func(s *Health) {
			s.Round, s.Contact, s.dirs[0].sync = 0, uplink.Contact{Fenced: true}, time.Minute
		}, "shard 0 has been stalled since 2023-11-14T21:13:20Z", "shard 0 has been stalled since 2023-11-14T21:13:20Z", []string{
			"log directory a has not finished a write or sync since 2023-11-14T22:12:20Z", "no controller has responded since 2023-11-14T21:13:20Z",
			"fenced since 2023-11-14T21:13:20Z", "shard 0 has been stalled since 2023-11-14T21:13:20Z",
		}},
	} {
		s := Health{
			Now: now, Wall: wall, Round: ago(100 * time.Millisecond), Session: 9 * time.Second, Stall: 3 * time.Second,
			Contact: uplink.Contact{Answered: ago(2 * time.Second)}, dirs: []dirHealth{{path: "a"}, {path: "b"}},
		}
		c.change(&s)
		if got := text(s.Live()); got != c.live {
			t.Errorf("%s: live: %q, want %q", name, got, c.live)
		}
		if got := text(s.Healthy()); got != c.healthy {
			t.Errorf("%s: healthy: %q, want %q", name, got, c.healthy)
		}
		if got := s.Problems(); !slices.Equal(got, c.troubles) {
			t.Errorf("%s: troubles %q, want %q", name, got, c.troubles)
		}
	}
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

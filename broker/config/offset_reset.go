package config

import (
	"errors"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/java/duration"
)

// OffsetReset is the value of share.auto.offset.reset. The zero value means latest.
type OffsetReset struct {
	Earliest   bool
	ByDuration bool          // start at the first record that is at most Duration old
	Duration   time.Duration // at most 100 years
}

// offsetReset accepts the values of share.auto.offset.reset.
type offsetReset struct{}

func (offsetReset) Accepts(v Value) bool { _, ok := parseOffsetReset(v.Text); return ok }
func (offsetReset) String() string       { return "[latest, earliest, by_duration:PnDTnHnMn.nS]" }

func parseOffsetReset(text string) (OffsetReset, bool) {
	if iso, ok := strings.CutPrefix(text, "by_duration:"); ok {
		d, err := duration.Parse(iso)
		return OffsetReset{ByDuration: true, Duration: millis(d.Milliseconds())}, !errors.Is(err, duration.ErrSyntax) && d >= 0
	}
	return OffsetReset{Earliest: text == "earliest"}, text == "earliest" || text == "latest"
}

package harness

import (
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/sim/internal/bounds"
)

// setBounds lets the seed shrink bounds and raise counters, and starts counting rare states. It
// has an effect only in a guest.
func (r *run) setBounds() {
	s := &r.o.Scenario
	cfg := bounds.Config{
		Option: r.o.Bounds, Kept: r.plan.KeptBounds, Streams: r.streams.Sub("bounds"), Trace: func(what string) { r.trace("run", what) },
		Exempt: r.plan.FullSize || s.Resumes > 0 || s.Strikes > 0 || r.plan.Prompt > 0, // tiny bounds slow a node down
	}
	// Otherwise the clients are too slow to get tails, and their reads of old offsets prevent direct writes.
	cfg.Favored = []string{"log.busy-bytes", "log.reader-behind-time"}
	if s.Libraries {
		cfg.Kept = append(cfg.Kept, "session.consumer-epoch") // a real client's session starts at epoch 1
	}
	bound.Set(bounds.New(cfg))
	mark.Observe(func(name, _ string) { r.marks.add(name, r.watch.Latest()) })
}

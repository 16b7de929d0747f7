package harness

import (
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/sim/internal/bounds"
)

// setBounds lets the seed shrink bounds and raise counters, and starts counting rare states. It
// has an effect only in a guest.
func (r *run) setBounds() {
	cfg := bounds.Config{
		Option: r.o.Bounds, Streams: r.streams.Sub("bounds"), Trace: func(what string) { r.trace("run", what) },
		Exempt: r.plan.FullSize || r.measuresTime(), // tiny bounds slow a node down
	}
	// Otherwise the clients are too slow to get tails, and their reads of old offsets prevent direct writes.
	cfg.Favored = []string{"log.busy-bytes", "log.reader-behind-time"}
	if r.o.Scenario.Libraries {
		cfg.Kept = []string{"session.consumer-epoch"} // a real client's session starts at epoch 1
	}
	bound.Set(bounds.New(cfg))
	mark.Observe(func(name, _ string) { r.marks.add(name, r.watch.Latest()) })
}

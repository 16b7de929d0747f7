package aim

import (
	"time"

	"github.com/moldau/moldau/sim/internal/fault"
)

// stallMax is the longest stall.
const stallMax = 4 * time.Second

// stall blocks one goroutine of a node at a yield point, while the rest of the node continues. In
// most rounds, the cluster changes during that time.
func (a *Aimer) stall(s *fault.Site) {
	stop := a.observePoints()
	m, ok := a.await(s, &a.points, "aim.stall")
	stop()
	if !ok {
		return
	}
	defer m.release()
	defer a.World.Timebase().AfterFunc(stallMax, m.release).Stop() // a graceful stop waits for the goroutine
	if m.provoked || s.Rand.IntN(2) == 0 {
		a.change(s, m)
		s.Hold(about(s, 5*time.Millisecond, stallMax/8))
	} else {
		s.Hold(about(s, 5*time.Millisecond, stallMax))
	}
	s.Trace("%s continues", m.kind)
}

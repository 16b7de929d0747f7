package scenario

import (
	"fmt"
	"time"
)

// awaitCompletions requires that each decided transaction completes after the clients have stopped.
// Clients do not notice a stalled transaction unless they reuse its ID or read its partitions.
func (r *run) awaitCompletions() {
	if r.plan.CopiesLostMax > 0 { // a partition may stay offline
		return
	}
	for waited := time.Duration(0); ; waited += time.Second {
		list := r.ledger.Completing()
		if len(list) == 0 {
			return
		}
		if waited >= finalMax {
			r.falseBelief("never-completed", fmt.Sprintf("%v after the final reads, %s", waited, list[0]))
			return
		}
		r.world.Sleep(time.Second, nil)
	}
}

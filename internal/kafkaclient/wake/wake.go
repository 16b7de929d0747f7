// Package wake works around a stall in franz-go consumers (up to version 1.22.4 at least). If the
// assignment, the offsets or a leader change twice in quick succession, the client can lose the
// signal that starts fetching from a broker. The second change finds the first change's goroutine
// still running, and that goroutine then exits. The broker's partitions stall until something else
// changes.
package wake

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// every is the longest time for which partitions can stall.
const every = time.Second

// Fetches returns a client option that repeats the signal until the client is closed.
func Fetches() kgo.Opt { return kgo.WithHooks(hook{}) }

type hook struct{}

func (hook) OnNewClient(cl *kgo.Client) {
	go func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				cl.ResumeFetchPartitions(nil) // resumes nothing, but starts a fetch from each broker that has none
			case <-cl.Context().Done():
				return
			}
		}
	}()
}

// Package wake keeps consumers of franz-go fetching. When its assignment, its offsets or a leader
// change twice in a row, the client (up to version 1.22.4 at least) can lose the signal that starts
// its fetches from one broker: the goroutine of the first change ends after the second has found it
// running. The partitions of that broker then stand still until something else changes.
package wake

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// every is the longest that partitions stand still.
const every = time.Second

// Fetches is an option that repeats the signal until the client is closed.
func Fetches() kgo.Opt { return kgo.WithHooks(hook{}) }

type hook struct{}

func (hook) OnNewClient(cl *kgo.Client) {
	go func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				cl.ResumeFetchPartitions(nil) // resumes none, and starts the fetches from each broker that has none
			case <-cl.Context().Done():
				return
			}
		}
	}()
}

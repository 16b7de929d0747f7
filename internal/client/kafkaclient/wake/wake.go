// Package wake works around two stalls of franz-go clients (up to version 1.22.4 at least).
//
// If the assignment, the offsets or a leader change twice in quick succession, a consumer can lose the
// signal that starts fetching from a broker. The second change finds the first change's goroutine
// still running, and that goroutine then exits. The broker's partitions stall until something else
// changes.
//
// The client sends OffsetFetch, DescribeGroups and similar requests to a cached coordinator, even if that
// broker has stopped. It looks the coordinator up again only when the metadata no longer lists the broker,
// and it refreshes its metadata only every five minutes.
package wake

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// every is the longest time for which a client can stall.
const every = time.Second

// Option returns a client option that ends both stalls until the client is closed. Several clients of
// one cluster may share it.
func Option() kgo.Opt { return kgo.WithHooks(&hook{}) }

type hook struct {
	failures atomic.Uint64 // of brokers that may have stopped
}

func (h *hook) OnNewClient(cl *kgo.Client) {
	handled := h.failures.Load()
	go func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-cl.Context().Done():
				return
			}
			cl.ResumeFetchPartitions(nil) // resumes nothing, but starts a fetch from each broker that has none
			failures := h.failures.Load()
			if failures != handled {
				handled = failures
				cl.ForceMetadataRefresh()
			}
		}
	}()
}

// OnBrokerConnect ignores seeds, which have negative IDs and are never coordinators.
func (h *hook) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil && broker.NodeID >= 0 {
		h.failures.Add(1)
	}
}

// OnBrokerRead notices a frozen broker. It ignores fetches, because the client cancels them routinely.
func (h *hook) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err != nil && broker.NodeID >= 0 && key != kmsg.Fetch.Int16() && key != kmsg.ShareFetch.Int16() {
		h.failures.Add(1)
	}
}

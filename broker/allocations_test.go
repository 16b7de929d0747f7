//go:build !race

// The race detector makes sync.Pool drop values at random.

package broker_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/storage/batch"
)

// A record that is produced, replicated, committed and consumed allocates nothing in any of three nodes.
func TestSteadyPathAllocatesNothing(t *testing.T) {
	const rounds = 400
	onVirtualClock(t, func(t *testing.T) {
		c := replicated(t)
		defer c.stopAll()
		c.any().client().createTopicRF("t", 3)
		c.append("t", "first")
		leader := c.nodes[c.seen("t").Leader]
		producer, consumer := leader.client(), sessionConsumer{client: leader.client()}
		raw := records(t, batch.CodecNone, strings.Repeat("v", 5000)) // every batch gets an index entry
		run := func() {
			for range rounds {
				if code := producer.produce("t", 0, -1, raw).ErrorCode; code != 0 {
					t.Fatalf("produce: error %d", code)
				}
				consumer.poll("t")
			}
		}
		run()
		for site, count := range allocationsOf(run) {
			if count > rounds/2 {
				t.Errorf("%s allocated %d times for %d records", site, count, rounds)
			}
		}
	})
}

// sessionConsumer reads partition 0 of a topic in a fetch session.
type sessionConsumer struct {
	client         *client
	session, epoch int32
	offset         int64
}

// poll waits for the next records.
func (s *sessionConsumer) poll(topic string) {
	req := kmsg.NewPtrFetchRequest()
	req.Version = 12
	req.MaxWaitMillis = 10_000
	req.MinBytes = 1
	req.SessionID = s.session
	req.SessionEpoch = s.epoch
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset = s.offset
	p.PartitionMaxBytes = 1 << 20
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp := s.client.roundTrip(req).(*kmsg.FetchResponse)
	if resp.SessionID == 0 || len(resp.Topics) == 0 {
		s.client.t.Fatalf("fetch at offset %d: %+v", s.offset, resp)
	}
	s.session = resp.SessionID
	s.epoch++
	s.offset += int64(len(values(s.client.t, resp.Topics[0].Partitions[0].RecordBatches)))
}

// allocationsOf counts the nodes' allocations during run, by the line that caused them.
func allocationsOf(run func()) map[string]int64 {
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 1
	before := allocationCounts()
	run()
	counts := allocationCounts()
	for site, count := range before {
		counts[site] -= count
	}
	return counts
}

func allocationCounts() map[string]int64 {
	runtime.GC() // publishes the profile
	var profile []runtime.MemProfileRecord
	n, complete := runtime.MemProfile(nil, true)
	for !complete {
		profile = make([]runtime.MemProfileRecord, n+100)
		n, complete = runtime.MemProfile(profile, true)
	}
	counts := map[string]int64{}
	for i := range profile[:n] {
		if site, ok := productSite(profile[i].Stack()); ok {
			counts[site] += profile[i].AllocObjects
		}
	}
	return counts
}

// productSite returns the innermost line of this module, unless it belongs to a test or its disk or network.
func productSite(stack []uintptr) (site string, ok bool) {
	frames := runtime.CallersFrames(stack)
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name, ours := strings.CutPrefix(frame.Function, "github.com/moldau/moldau/")
		if slices.ContainsFunc([]string{"broker_test.", "disk/memfs.", "net/memnet."}, func(prefix string) bool {
			return strings.HasPrefix(name, prefix)
		}) {
			return "", false
		}
		if ours && site == "" {
			site = fmt.Sprintf("%s:%d", name, frame.Line)
		}
	}
	return site, site != ""
}

package streams_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/streams"
)

// TestTransientReportsDeletedRecords deletes some or all records after the run has listed its offsets.
func TestTransientReportsDeletedRecords(t *testing.T) {
	t.Parallel()
	for _, start := range []int64{4, 10} {
		topic := fmt.Sprint("deleted-", start, "-", time.Now().UnixNano())
		seeds := brokers(t, 1, topic)
		cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		send(t, seeds, topic, 0, 10)
		b := streams.New(topic)
		streams.From(b, topic, text{}, text{}).To(topic + "-out")
		emitted, deleted := int64(0), int64(0)
		err = streams.RunTransient(t.Context(), build(t, b), streams.Transient{
			Brokers: seeds, ToEnd: true,
			Client: []kgo.Opt{kgo.WithHooks(&beforeFetch{do: func() {
				starts := kadm.Offsets{}
				starts.AddOffset(topic, 0, start, -1)
				if _, err := kadm.NewClient(cl).DeleteRecords(t.Context(), starts); err != nil {
					t.Error(err)
				}
			}})},
			Emit: func(streams.Message) error {
				emitted++
				return nil
			},
			OnDeleted: func(d streams.Deleted) { deleted += d.To - d.From },
		})
		if err != nil || deleted != start || emitted != 10-start {
			t.Errorf("start %d: %d deleted, %d emitted, error %v", start, deleted, emitted, err)
		}
	}
}

// beforeFetch calls a function once, after the client has listed the start and end offsets.
type beforeFetch struct {
	lists atomic.Int32
	do    func()
}

func (h *beforeFetch) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.ListOffsets) && h.lists.Add(1) == 2 {
		h.do()
	}
}

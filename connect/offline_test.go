package connect_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect/internal/conntest"
)

// takeOffline removes the leader of a partition of the topic t from the metadata, until restore is called.
func (r *copyRig) takeOffline(partition int32) (restore func()) {
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(r.t.Context(), r.client)
	conntest.Check(r.t, err)
	var offline atomic.Bool
	offline.Store(true)
	r.cluster.ControlKey(kmsg.Metadata.Int16(), func(raw kmsg.Request) (kmsg.Response, error, bool) {
		r.cluster.KeepControl()
		request := raw.(*kmsg.MetadataRequest)
		if !offline.Load() || len(request.Topics) != 1 {
			return nil, nil, false
		}
		for _, topic := range all.Topics {
			named := request.Topics[0].Topic
			if *topic.Topic == "t" && named != nil && *named == "t" {
				response := *all
				response.Version, response.Topics = request.Version, []kmsg.MetadataResponseTopic{topic}
				return &response, nil, true
			}
		}
		return nil, nil, false
	})
	for _, topic := range all.Topics {
		for i, p := range topic.Partitions {
			if p.Partition == partition {
				topic.Partitions[i].Leader, topic.Partitions[i].ErrorCode = -1, kerr.LeaderNotAvailable.Code
			}
		}
	}
	return func() { offline.Store(false) }
}

func TestCopyWithOfflinePartition(t *testing.T) {
	now := epoch{3, "int32"}
	for name, c := range map[string]struct {
		before epoch
		stops  bool
	}{
		"unchanged": {now, false}, "visible growth": {epoch{2, "int32"}, false},
		"hidden growth": {epoch{1, "int32"}, true}, "hidden format": {epoch{1, "int64"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w, random := newRowWriter(t, time.Hour, nil), rand.New(rand.NewPCG(3, 0))
			w.write(c.before, someChanges(random)...)
			w.write(now, someChanges(random)...)
			restore := w.takeOffline(0)
			w.sink("sink", plainValues)
			eventually(t, "true", func() string {
				committed, _ := w.admin.FetchOffsets(t.Context(), "connect-sink") // the group may not exist yet
				return fmt.Sprint(committed["t"][1].At > 0)
			})
			restore()
			w.must("POST", "/connectors/sink/tasks/0/restart", nil)
			if c.stops {
				w.awaitStop("partition 0 was offline with records from before a change")
			} else {
				w.awaitCopy(w.table.String())
			}
		})
	}
}

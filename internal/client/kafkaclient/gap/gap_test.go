package gap_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/gap"
)

// The broker returns no batch for offset 3, although its log ends at 10.
func TestEmptyResponseDoesNotAlwaysProveAGap(t *testing.T) {
	for _, c := range []struct {
		name       string
		throttleMs int32
		localStart int64
		listCode   int16
		want       int64
	}{
		{name: "gap", localStart: 3, want: 10},
		{name: "gap in a broker without tiered storage", listCode: kerr.UnsupportedVersion.Code, want: 10},
		{name: "throttled client", throttleMs: 1, want: 3},
		{name: "slow object store", localStart: 4, want: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
			if err != nil {
				t.Fatal(err)
			}
			defer cluster.Close()
			cluster.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
				p := kmsg.NewFetchResponseTopicPartition()
				p.HighWatermark = 10
				p.LastStableOffset = 10
				resp := req.ResponseKind().(*kmsg.FetchResponse)
				resp.ThrottleMillis = c.throttleMs
				resp.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}
				return resp, nil, true
			})
			cluster.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
				p := kmsg.ListOffsetsResponseTopicPartition{Offset: c.localStart, ErrorCode: c.listCode}
				resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
				resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{p}}}
				return resp, nil, true
			})
			client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			got, err := gap.Past(t.Context(), client, "t", 0, 3, 10)
			if err != nil || got != c.want {
				t.Errorf("got offset %d and %v, want %d", got, err, c.want)
			}
		})
	}
}

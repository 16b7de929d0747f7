package admin

import (
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// connectToVoters connects to three brokers in service, which are also the voters. Node 0 is the active
// controller. Its Raft does not reach the node unreached, and the brokers cutOff are cut off.
// If all are, the quorum cannot be described.
func connectToVoters(t *testing.T, unreached int32, cutOff ...int32) *Client {
	cluster, _ := connectToFake(t, nil, kfake.NumBrokers(3))
	cluster.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
		kversion.Stable().EachMaxKeyVersion(func(key, version int16) {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
		})
		return resp, nil, true
	})
	var now atomic.Int64
	cluster.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if len(cutOff) == 3 {
			return req.ResponseKind(), nil, true
		}
		var p kmsg.DescribeQuorumResponseTopicPartition
		for id := range int32(3) {
			at := 60_000 + now.Add(1)
			if id == unreached {
				at = 1
			}
			p.CurrentVoters = append(p.CurrentVoters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, LastFetchTimestamp: at, LastCaughtUpTimestamp: at})
		}
		resp := req.ResponseKind().(*kmsg.DescribeQuorumResponse)
		resp.Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}}}
		return resp, nil, true
	})
	cluster.ControlKey(int16(kmsg.DescribeCluster), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		self := cluster.CurrentNode()
		body, err := json.Marshal(healthapi.Node{ID: self, Host: healthapi.Host{CutOff: slices.Contains(cutOff, self)}})
		resp := healthapi.NewResponse(body)
		resp.Version = req.GetVersion()
		return resp, err, true
	})
	return connectTo(t, cluster, nil) // a new connection learns the new versions
}

func TestVoterWithAClosedPortDoesNotCount(t *testing.T) {
	client := connectToVoters(t, 2)
	for node, want := range []int{1, 1, 0} {
		if got, err := client.StopObstacles(t.Context(), int32(node)); err != nil || len(got) != want {
			t.Errorf("node %d: %+v, %v", node, got, err)
		}
	}
}

func TestStaleViewApprovesNoStop(t *testing.T) {
	got, err := connectToVoters(t, -1, 2).StopObstacles(t.Context(), 1)
	if err == nil || !strings.Contains(err.Error(), "broker 2 is cut off") {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestCutOffSeedIsNamed(t *testing.T) {
	got, err := connectToVoters(t, -1, 0, 1, 2).StopObstacles(t.Context(), 1)
	if err == nil || !strings.Contains(err.Error(), "omit it from the seed brokers") {
		t.Errorf("got %+v, %v", got, err)
	}
}

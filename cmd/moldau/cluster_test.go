package main

import (
	"encoding/json"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
)

// The completed steps of a quorum change are printed as one JSON object, even if a later step
// fails.
func TestQuorumChangesInJSON(t *testing.T) {
	fake := fakeCluster(t, 1)
	respond := func(key kmsg.Key, fill func(kmsg.Response)) {
		fake.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind()
			fill(resp)
			return resp, nil, true
		})
	}
	respond(kmsg.ApiVersions, func(resp kmsg.Response) {
		r := resp.(*kmsg.ApiVersionsResponse)
		for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.ApiVersions, kmsg.DescribeQuorum, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter} {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: kmsg.RequestForKey(int16(key)).MaxVersion()})
		}
	})
	var alive, calls atomic.Int64 // alive is 1 while voter 2 is still fetching
	respond(kmsg.DescribeQuorum, func(resp kmsg.Response) {
		type state = kmsg.DescribeQuorumResponseTopicPartitionReplicaState
		resp.(*kmsg.DescribeQuorumResponse).Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{
			CurrentVoters: []state{{ReplicaID: 1}, {ReplicaID: 2, LastFetchTimestamp: alive.Load() * calls.Add(1)}},
			Observers:     []state{{ReplicaID: 2, ReplicaDirectoryID: [16]byte{1}}, {ReplicaID: 3}},
		}}}}
	})
	var errorCode atomic.Int32
	respond(kmsg.AddRaftVoter, func(resp kmsg.Response) { resp.(*kmsg.AddRaftVoterResponse).ErrorCode = int16(errorCode.Load()) })
	respond(kmsg.RemoveRaftVoter, func(kmsg.Response) {})

	const none, one = "AAAAAAAAAAAAAAAAAAAAAA", "AQAAAAAAAAAAAAAAAAAAAA"
	voter := func(id int32, directory string) *admin.Voter {
		return &admin.Voter{ReplicaID: id, DirectoryID: directory}
	}
	for _, c := range []struct {
		change    string
		errorCode int16
		want      admin.VoterChange
	}{
		{"add 3", 0, admin.VoterChange{Added: voter(3, none)}},
		{"remove 1", 0, admin.VoterChange{Removed: voter(1, none)}},
		{"replace 2", 0, admin.VoterChange{Removed: voter(2, none), Added: voter(2, one)}},
		{"replace 2", kerr.InvalidRequest.Code, admin.VoterChange{Removed: voter(2, none)}},
	} {
		errorCode.Store(int32(c.errorCode))
		out := invoke(nil, "", split("cluster quorum "+c.change+" --format json -b "+fake.ListenAddrs()[0])...)
		object, rest, _ := strings.Cut(out, "\n}\n")
		var got admin.VoterChange
		if err := json.Unmarshal([]byte(object+"}"), &got); err != nil || !reflect.DeepEqual(got, c.want) || (rest == "") != (c.errorCode == 0) {
			t.Errorf("%s: %v\n%s", c.change, err, out)
		}
	}
	// A running voter keeps its vote, even if another node has the same ID.
	alive.Store(1)
	out := invoke(nil, "", split("cluster quorum replace 2 --format json -b "+fake.ListenAddrs()[0])...)
	if !strings.Contains(out, "two nodes with ID 2 are running") || strings.Contains(out, "removed") {
		t.Errorf("a running voter was replaced:\n%s", out)
	}
}

// A user who may not describe the quorum gets a permission error, not a report that no controller
// is active.
func TestQuorumDenied(t *testing.T) {
	fake := fakeCluster(t, 1)
	fake.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
		for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.ApiVersions, kmsg.DescribeQuorum, kmsg.DescribeCluster} {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: kmsg.RequestForKey(int16(key)).MaxVersion()})
		}
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeQuorumResponse)
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return resp, nil, true
	})
	for _, command := range []string{"status", "quorum"} {
		out := invoke(nil, "", split("cluster "+command+" -b "+fake.ListenAddrs()[0])...)
		if !strings.Contains(out, admin.ErrQuorumDenied.Error()) || strings.Contains(out, "active") {
			t.Errorf("%s:\n%s", command, out)
		}
	}
}

// The cluster status warns about listeners that other hosts can use without authentication.
func TestExposedListenerWarning(t *testing.T) {
	fake := fakeCluster(t, 1)
	protocols := ""
	fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		settings := map[string]string{"listeners": "IN://localhost:9092,OUT://:9094,CONTROLLER://localhost:9093", "listener.security.protocol.map": protocols}
		r := kmsg.NewDescribeConfigsResponseResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeBroker, "0"
		for name, value := range settings {
			c := kmsg.NewDescribeConfigsResponseResourceConfig()
			c.Name, c.Value = name, &value
			r.Configs = append(r.Configs, c)
		}
		resp.Resources = append(resp.Resources, r)
		return resp, nil, true
	})
	for out, warned := range map[string]bool{"PLAINTEXT": true, "SASL_PLAINTEXT": false} {
		protocols = "IN:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT:" + out
		text := invoke(nil, "", split("cluster status -b "+fake.ListenAddrs()[0])...)
		if strings.Contains(text, "accepts unauthenticated connections from the network: OUT://:9094") != warned || strings.Contains(text, "IN://") {
			t.Errorf("%s:\n%s", out, text)
		}
	}
}

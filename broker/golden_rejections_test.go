package broker_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/rejections"
)

// notForRejections lists the requests whose outcome depends on the connection or on the nodes, and
// those that could remove a node. A loading coordinator accepts any Heartbeat, as in Kafka.
var notForRejections = []kmsg.Key{
	kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.ApiVersions, kmsg.AlterReplicaLogDirs, kmsg.UnregisterBroker, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter, 94,
	kmsg.PushTelemetry, kmsg.Heartbeat,
}

// stateful reports whether a code means that a request had an effect, or depends on elections.
func stateful(code kafka.ErrorCode) bool {
	return slices.Contains([]kafka.ErrorCode{
		kafka.ErrNone, kafka.ErrMemberIDRequired, kafka.ErrElectionNotNeeded, kafka.ErrUnknownLeaderEpoch, kafka.ErrOffsetOutOfRange,
	}, code)
}

// rejectionLineMax limits the size of a case.
const rejectionLineMax = 600

// TestRewriteRejections generates the cases of package rejections.
func TestRewriteRejections(t *testing.T) {
	if !*rewrite {
		t.Skip("generates sim/rejections/requests.txt, so it needs -rewrite; the scenario invalid-requests checks the cases")
	}
	n := goldenNode(t)
	ranges := advertised(n.client())
	n.stop()
	var cases []rejections.Case
	for _, r := range ranges {
		if !slices.Contains(notForRejections, kmsg.Key(r.ApiKey)) {
			cases = append(cases, rejectedIn(t, r)...)
		}
	}
	// A request that succeeds may be the reason why another is rejected.
	for before := 0; len(cases) != before; {
		before, cases = len(cases), rejectedByCluster(t, cases)
	}
	var text strings.Builder
	for _, c := range cases {
		text.WriteString(c.Line())
	}
	writeGolden(t, "../sim/rejections/requests.txt", text.String())
}

// rejectedIn returns the requests of a golden script in which every item is rejected. Of consecutive
// versions with the same codes, it returns the first and the last.
func rejectedIn(t *testing.T, r kmsg.ApiVersionsResponseApiKey) (cases []rejections.Case) {
	n := goldenNode(t)
	defer n.stop()
	seen := map[string][]int{} // indexes in cases
	s := &session{t: t, c: n.client(), broker: n.client(), controller: func() *client { return n.clientAt(controllerAddr) }, key: r.ApiKey}
	s.observe = func(what string, req kmsg.Request, resp kmsg.Response) {
		line := rejections.Case{Name: what, Request: req, Codes: rejections.CodesOf(resp)}.Line()
		c, err := rejections.Parse(line) // scripts reuse their requests
		if err != nil || len(line) > rejectionLineMax || len(c.Codes) == 0 || slices.ContainsFunc(c.Codes, stateful) {
			return
		}
		key := what + strings.Split(line, "\t")[3]
		if at := seen[key]; len(at) == 2 {
			cases[at[1]] = c
			return
		}
		seen[key], cases = append(seen[key], len(cases)), append(cases, c)
	}
	for s.version = r.MinVersion; s.version <= r.MaxVersion; s.version++ {
		brokerScripts[r.ApiKey](s.version, s)
	}
	return cases
}

// rejectedByCluster returns the cases that a new cluster rejects in the same way.
func rejectedByCluster(t *testing.T, cases []rejections.Case) []rejections.Case {
	c := newCluster(t)
	c.voters(
		config.Property{Name: "offsets.topic.num.partitions", Value: "1"},
		config.Property{Name: "transaction.state.log.num.partitions", Value: "1"},
		config.Property{Name: "share.coordinator.state.topic.num.partitions", Value: "1"},
		config.Property{Name: "group.initial.rebalance.delay.ms", Value: "0"},
		config.Property{Name: "auto.create.topics.enable", Value: "false"},
	)
	defer c.stopAll()
	first := c.nodes[1].client()
	first.createTopic(rejections.Topic, rejections.Partitions)
	for kind, key := range []string{"g", "x", "g:AAAAAAAAAAAAAAAAAAAAAQ:0"} {
		find := &kmsg.FindCoordinatorRequest{Version: 6, CoordinatorKeys: []string{key}, CoordinatorType: int8(kind)}
		c.await("a coordinator", func() bool {
			return first.roundTrip(find).(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode == 0
		})
	}
	c.await("the topic", func() bool {
		return c.nodes[2].client().hasTopic(rejections.Topic) && c.nodes[3].client().hasTopic(rejections.Topic)
	})
	return slices.DeleteFunc(cases, func(x rejections.Case) bool {
		exact := false
		for id := int32(1); id <= 3; id++ {
			codes := rejections.CodesOf(c.nodes[id].client().roundTrip(x.Request))
			if !x.Allows(codes) {
				return true
			}
			exact = exact || slices.Equal(codes, x.Codes)
		}
		return !exact
	})
}

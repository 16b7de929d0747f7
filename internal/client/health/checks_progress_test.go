package health

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func TestStalledWritesAndTheirRemedies(t *testing.T) {
	toLeader := func(err string) []healthapi.Link {
		return []healthapi.Link{{Node: 1, Address: "n1:9092", ForMs: 3000, Error: err}}
	}
	stall := func(replica int32) []healthapi.Stall {
		return []healthapi.Stall{{Replica: replica, Partitions: 4, ForMs: 7000}}
	}
	shrink := func(f *Facts) { f.Topics[0].Partitions[0].ISR = []int32{1, 2} }
	for _, c := range []struct {
		name   string
		change func(*Facts)
		status Severity
		want   []string // parts of the findings
		reject string
	}{
		{"the controller cannot commit", func(f *Facts) {
			f.CommitsStuck = true
			f.host(2).Controllers = toLeader("read BrokerHeartbeat response: i/o timeout")
		}, Broken, []string{
			"commits-stuck: The active controller, node 1, cannot commit", "links to nodes 2 and 3", "MTU",
		}, "firewall"},
		{"a follower stores nothing", func(f *Facts) { f.host(1).Stalls = stall(3) }, Broken, []string{
			"writes-stalled: Broker 1 cannot commit writes to 4 partitions", "waited 7 seconds for broker 3", "MTU",
		}, ""},
		{"the leader's disk hangs", func(f *Facts) { f.host(1).Stalls = stall(1) }, Broken, []string{
			"waited 7 seconds for its own disk",
		}, "MTU"},
		{"a cut-off broker waits for partitions that have moved", func(f *Facts) {
			f.host(3).CutOff = true
			f.host(3).Stalls = stall(1)
		}, Broken, []string{"broker-cut-off"}, "writes-stalled"},
		{"a voter responds but stores nothing", func(f *Facts) {
			f.Quorum.Voters[2].Lag = 40
			f.Quorum.Voters[2].LastCaughtUp = -1
		}, Warning, []string{"voter-down: Voter 3 responds", "40 metadata records", "MTU"}, ""},
		{"a voter has just fallen behind", func(f *Facts) {
			f.Quorum.Voters[2].Lag = 1
			f.Quorum.Voters[2].LastCaughtUp = dayMs - 100
			shrink(f)
		}, Warning, nil, "voter-down"},
		{"no follower reaches an idle leader", func(f *Facts) {
			f.host(2).Brokers = toLeader("n1:9092: i/o timeout")
			f.host(3).Brokers = toLeader("n1:9092: i/o timeout")
		}, Broken, []string{
			"writes to 1 partition that it leads. Broker 2 is in the ISR, but cannot reach it at n1:9092.",
		}, "MTU"},
		{"a follower outside the ISR cannot fetch", func(f *Facts) {
			f.host(3).Brokers = toLeader("n1:9092: TLS handshake: bad certificate")
			shrink(f)
		}, Warning, []string{
			"under-replicated. Repair the link from broker 3 to broker 1 at n1:9092. Start",
		}, "wait for"},
		{"the second report points to the MTU", func(f *Facts) {
			f.host(2).Brokers = toLeader("i/o timeout")
			f.host(3).Brokers = toLeader("a large request timed out: check the MTU")
		}, Broken, []string{"its inter-broker listener. The link seems to drop large packets. Check the MTU"}, ""},
		{"the TLS handshake hangs", func(f *Facts) {
			f.host(3).Controllers = toLeader("n1:9093: TLS handshake: read tcp: i/o timeout")
		}, Warning, []string{"controller-unreachable", "Check the MTU"}, "firewall"},
		{"an unstable broker", func(f *Facts) {
			f.host(3).Demotion = healthapi.Unstable
			shrink(f)
		}, Warning, []string{
			"broker-unstable: Broker 3 is demoted because it keeps failing and returning.",
			"30 seconds to 8 minutes", "under-replicated. Repair broker 3",
		}, "slow"},
	} {
		f := threeNodes()
		c.change(f)
		report := Evaluate(f, false)
		var text string
		for _, finding := range report.Findings {
			text += finding.Check + ": " + finding.Cause + " " + finding.Remedy + "\n"
		}
		if report.Status != c.status || (c.reject != "" && strings.Contains(text, c.reject)) {
			t.Errorf("%s is %s:\n%s", c.name, report.Status, text)
		}
		for _, want := range c.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in:\n%s", c.name, want, text)
			}
		}
	}
}

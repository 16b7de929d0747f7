package clients

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestSeparateRoles runs three controllers and three brokers, configured with flags and with Kafka
// properties. Topics have three replicas. It kills the active controller and then two brokers. The
// records and the output of the cluster commands must stay correct.
func TestSeparateRoles(t *testing.T) {
	c := node.StartApart(t, append([]string{"--set", "min.insync.replicas=2"}, quickGroups...)...)
	at := c.Node(4)
	shows := func(command string, lines ...string) {
		t.Helper()
		out := regexp.MustCompile(` +`).ReplaceAllString(mustMoldau(t, at, "cluster", command), " ")
		for _, line := range lines {
			if !regexp.MustCompile(`(?m)^` + line + `$`).MatchString(out) {
				t.Errorf("cluster %s has no line %q:\n%s", command, line, out)
			}
		}
	}
	// rows returns the expected node listing, in which the nodes in down are fenced.
	rows := func(active int32, down ...int32) (lines []string) {
		for id := int32(1); id <= 2*node.Nodes; id++ {
			switch {
			case id == active:
				lines = append(lines, fmt.Sprintf(`%d - - - active 127\.0\.0\.1:\d+ -`, id))
			case id <= node.Nodes:
				lines = append(lines, fmt.Sprintf(`%d - - - voter 127\.0\.0\.1:\d+ -`, id))
			case slices.Contains(down, id):
				lines = append(lines, fmt.Sprintf(`%d 127\.0\.0\.1:\d+ - fenced - - \S+`, id))
			default:
				lines = append(lines, fmt.Sprintf(`%d 127\.0\.0\.1:\d+ - in service - - v\S+`, id))
			}
		}
		return lines
	}
	controller := func(not int32) int32 {
		t.Helper()
		return awaitQuorum(t, at, "an active controller", func(v quorumView) bool { return v.Controller > 0 && v.Controller != not }).Controller
	}

	mustMoldau(t, at, "topic", "create", "a", "-p", "6", "-r", "3")
	p := franz(t, at, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	written := 0
	write := func(topic string) {
		t.Helper()
		for range 60 {
			written++
			if err := p.ProduceSync(within(t), &kgo.Record{Topic: topic, Value: fmt.Append(nil, written)}).FirstErr(); err != nil {
				t.Fatalf("record %d: %v", written, err)
			}
		}
	}
	write("a")
	awaitInSync(t, at, "a")
	active := controller(0)
	shows("nodes", rows(active)...)
	shows("status", fmt.Sprintf(`controller %d is active in epoch \d+, voters 1,2,3`, active), "3 of 3 brokers in service",
		"6 partitions of 1 topics: 0 under-replicated, 0 without a leader")
	shows("quorum", `1 voter .*`, `2 voter .*`, `3 voter .*`, `4 observer .*`, `5 observer .*`, `6 observer .*`)
	for _, id := range []int32{active, 5} {
		if ready := get(t, c.Node(id), "/readyz"); ready != "ok" {
			t.Errorf("node %d: %s", id, ready)
		}
	}

	c.Kill(active)
	next := controller(active)
	mustMoldau(t, at, "topic", "create", "b", "-p", "6", "-r", "3")
	write("b")
	shows("nodes", rows(next)...)

	c.Kill(6)
	write("a")
	write("b")
	awaitNodes(t, at, 2)
	shows("nodes", rows(next, 6)...)
	shows("status", fmt.Sprintf(`controller %d is active in epoch \d+, voters 1,2,3`, next), "2 of 3 brokers in service",
		"12 partitions of 2 topics: 12 under-replicated, 0 without a leader")

	// A replica that leaves when the ISR falls below min.insync.replicas remains eligible to lead.
	c.Kill(5)
	awaitNodes(t, at, 1)
	eligible := regexp.MustCompile(`(?m)^\d +4 +\d+ +[456],[456],[456] +4 +5 +(5,6|6,5) `)
	if out := mustMoldau(t, at, "topic", "describe", "a"); len(eligible.FindAllString(out, -1)) != 6 {
		t.Errorf("not all partitions are led by 4, alone in sync, with 5 eligible and 5 and 6 offline:\n%s", out)
	}

	if err := c.Restart(active, 5, 6); err != nil {
		t.Fatal(err)
	}
	awaitInSync(t, at, "a", "b")
	shows("status", "3 of 3 brokers in service", "12 partitions of 2 topics: 0 under-replicated, 0 without a leader")
	read := map[string]bool{}
	reader := franz(t, c.Node(6), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("a", "b"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for _, r := range consume(t, reader, written) {
		read[string(r.Value)] = true
	}
	if len(read) != written {
		t.Errorf("%d of %d records were read", len(read), written)
	}
	reader.Close()
	for _, id := range []int32{4, 5, 6, 1, 2, 3} {
		if err := c.Stop(id); err != nil {
			t.Error(err)
		}
	}
}

// awaitNodes waits until the given number of brokers is available.
func awaitNodes(t *testing.T, n *node.Node, brokers int) {
	t.Helper()
	want := fmt.Sprintf("\n%d of ", brokers)
	wait.Contains(t, clientTimeout, want, func() string { return mustMoldau(t, n, "cluster", "status") })
}

// get sends a GET request to a node's HTTP address.
func get(t *testing.T, n *node.Node, path string) string {
	t.Helper()
	resp, err := http.Get("http://" + n.HTTP + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(body))
}

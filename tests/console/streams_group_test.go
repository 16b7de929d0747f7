package console

import (
	"context"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
)

// The command line, the console and the metrics show the tasks and the lag of a streams group.
func TestStreamsGroupInTools(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Flags: []string{"--set", "group.streams.initial.rebalance.delay.ms=0", "--set", "group.streams.assignment.interval.ms=0", "--set", "offsets.topic.num.partitions=1"}})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	moldau := func(input, line string) string {
		cmd := exec.CommandContext(ctx, node.Binary(t), append(strings.Fields(line), "-b", n.Kafka)...)
		cmd.Stdin = strings.NewReader(input)
		out, _ := cmd.CombinedOutput() // the caller checks the text
		return strings.Join(strings.Fields(string(out)), " ")
	}
	moldau("", "topic create in --partitions 1")
	moldau("", "topic create wide --partitions 2")
	moldau("a\nb\nc\nd\ne\n", "produce in")
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("in", 0, 2, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(ctx, "app", offsets); err != nil { // a classic group, whose offsets the streams group takes over
		t.Fatal(err)
	}
	none := []kmsg.TaskIDs{}
	heartbeat := &kmsg.StreamsGroupHeartbeatRequest{
		Group: "app", MemberID: "thread", ProcessID: new("process"), RebalanceTimeoutMillis: 60_000, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		UserEndpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "app.example", Port: 8080},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"in", "wide"}},
		}},
	}
	// await repeats the heartbeat, so that the session cannot expire, until get returns every wanted text.
	await := func(get func() string, want ...string) {
		t.Helper()
		for poll := time.Tick(100 * time.Millisecond); ; <-poll {
			if _, err := heartbeat.RequestWith(ctx, client.Broker(1)); err != nil {
				t.Fatalf("%v; got %s, want %q", err, get(), want)
			}
			got, found := get(), 0
			for _, text := range want {
				found += min(1, strings.Count(got, text))
			}
			if found == len(want) {
				return
			}
		}
	}
	command := func(line string) func() string { return func() string { return moldau("", line) } }
	await(command("group list"), "app", "Stable", "streams")
	await(command("group describe app"), "lag 3 type streams", "in 0 2 5 3 thread kgo wide 0 - 0 0 thread kgo wide 1 - 0 0 thread kgo")
	await(command("group describe app --members"), "ACTIVE-TASKS", "thread process kgo /127.0.0.1 app.example:8080 0_0,0_1 - -")
	await(command("group reset app --all-topics --to-earliest"), "stop its consumers first")
	console := node.Service(t, "console", n.Kafka, "moldau.console.refresh.ms=200")
	await(func() string { _, body := call(t, console, "GET", "/group?name=app", ""); return body }, `"type":"streams"`, `"active":["0_0","0_1"]`, `"assigned":{"in":[0],"wide":[0,1]}`, `"lag":3`)
	await(func() string {
		resp, err := http.Get("http://" + n.HTTP + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body) // a partial text does not match
		return string(text)
	}, `moldau_group_lag_records{group="app"} 3`, `{state="Stable",type="streams"} 1`)
	heartbeat = &kmsg.StreamsGroupHeartbeatRequest{Group: "app", MemberID: "thread", MemberEpoch: -1}
	await(command("group describe app"), "state Empty")
	await(command("group delete app"), "deleted group app")
}

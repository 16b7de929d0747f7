package clients

import (
	"bufio"
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// queueTimeout limits each wait for the workers.
const queueTimeout = 4 * time.Minute

// workers records what the members of the share group "workers" have processed. A member rejects
// every 50th job, releases every 7th job once, and accepts the rest.
type workers struct {
	t     *testing.T
	seeds string

	mu       sync.Mutex
	accepted map[int]bool
	by       map[string]int
}

func (w *workers) accept(client string, job int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accepted[job] = true
	w.by[client]++
}

func (w *workers) count(client string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.by[client]
}

// franz starts a franz-go member and returns a function that stops it.
func (w *workers) franz(name string) (stop func()) {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(w.seeds, ",")...), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"),
		kgo.ShareMaxRecords(20), kgo.FetchMaxWait(200*time.Millisecond), kgo.MetadataMinAge(200*time.Millisecond))
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				switch job, _ := strconv.Atoi(string(r.Value)); {
				case job%50 == 0:
					r.Ack(kgo.AckReject)
				case job%7 == 0 && r.DeliveryCount() == 1:
					r.Ack(kgo.AckRelease)
				default:
					w.accept(name, job)
					r.Ack(kgo.AckAccept)
				}
			})
		}
	})
	stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(stop)
	return stop
}

// java starts a Java member and returns a function that kills it.
func (w *workers) java(jars kafkajvm.Jars, name string) (kill func()) {
	cmd := jars.Command(filepath.Join("testdata", "Queue.java"), w.seeds)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		w.t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if job, err := strconv.Atoi(lines.Text()); err == nil {
				w.accept(name, job)
			}
		}
		_ = cmd.Wait() // it was killed
	})
	kill = func() { _ = cmd.Process.Kill(); running.Wait() }
	w.t.Cleanup(kill)
	return kill
}

// Java and franz-go members share a queue while brokers and members are killed. Every job is either
// accepted or in the dead-letter topic, as its number prescribes.
func TestShareGroupWithKills(t *testing.T) {
	peer.Heavy(t)
	jars := kafkajvm.Tools(t)
	c := node.StartCluster(t, "--set", "share.coordinator.state.topic.num.partitions=3", "--set", "offsets.topic.num.partitions=3")
	n := c.Node(1)
	mustMoldau(t, n, "topic", "create", "jobs", "--partitions", "6")
	mustMoldau(t, n, "topic", "create", "dlq.jobs", "--config", "errors.deadletterqueue.group.enable=true")
	mustMoldau(t, n, "config", "alter", "group", "workers", "--config", "share.auto.offset.reset=earliest", "--config", "share.delivery.count.limit=10",
		"--config", "errors.deadletterqueue.topic.name=dlq.jobs", "--config", "errors.deadletterqueue.copy.record.enable=true",
		"--config", "moldau.share.redelivery.backoff.ms=100")
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.DefaultProduceTopic("jobs"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.ConsumeTopics("dlq.jobs"), kgo.MetadataMinAge(200*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	w := &workers{t: t, seeds: c.Seeds(), accepted: map[int]bool{}, by: map[string]int{}}
	jobs := 0
	var produced kgo.FirstErrPromise
	work := func(members ...string) { // produces until each member has accepted more jobs
		t.Helper()
		for _, name := range members {
			before := w.count(name)
			wait.True(w.t, queueTimeout, "progress of "+name, func() bool {
				for range 10 {
					jobs++
					client.Produce(t.Context(), kgo.StringRecord(strconv.Itoa(jobs)), produced.Promise())
				}
				return w.count(name) > before+40
			})
		}
	}
	stopFranz, killJava := w.franz("franz-1"), w.java(jars, "java-1")
	work("franz-1", "java-1")
	for id := int32(1); id <= node.Nodes; id++ {
		c.Kill(id)
		work("franz-1", "java-1")
		if err := c.Restart(id); err != nil {
			t.Fatal(err)
		}
		awaitInSync(t, c.Node(id), "jobs", "dlq.jobs", "__share_group_state", "__consumer_offsets")
	}
	killJava()
	w.java(jars, "java-2")
	stopFranz()
	w.franz("franz-2")
	work("franz-2", "java-2")
	if err := produced.Err(); err != nil {
		t.Fatal(err)
	}
	wait.True(w.t, queueTimeout, "an empty queue", func() bool {
		described, _ := kadm.NewClient(client).DescribeShareGroupOffsets(t.Context(), "workers")
		done := int64(0)
		for _, o := range described["workers"].Offsets["jobs"] {
			done += o.StartOffset
		}
		return done == int64(jobs)
	})
	dead := map[int]bool{}
	wait.True(w.t, queueTimeout, "the dead letters", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			job, _ := strconv.Atoi(string(r.Value))
			dead[job] = true
		})
		return len(dead) >= jobs/50
	})
	wait.True(w.t, queueTimeout, "the output of the members", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.accepted) >= jobs-jobs/50
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	for job := 1; job <= jobs; job++ {
		if rejected := job%50 == 0; w.accepted[job] == rejected || dead[job] != rejected {
			t.Errorf("job %d: accepted %v, dead letter %v", job, w.accepted[job], dead[job])
		}
	}
	t.Logf("%d jobs, accepted by %v", jobs, w.by)
}

// Kafka's tools consume from, describe and reset a share group, and decode its records.
func TestJavaShareTools(t *testing.T) {
	peer.Heavy(t)
	jars := kafkajvm.Tools(t)
	n := node.Start(t, node.Options{Data: filepath.Join(t.TempDir(), "data"), Flags: []string{
		"--set", "share.coordinator.state.topic.num.partitions=1", "--set", "offsets.topic.num.partitions=1",
	}})
	groups := func(args ...string) string {
		t.Helper()
		return strings.Join(strings.Fields(jars.Run(t, "", "org.apache.kafka.tools.consumer.group.ShareGroupCommand", append(args, "--bootstrap-server", n.Kafka)...)), " ")
	}
	expect := func(out string, parts ...string) {
		t.Helper()
		for _, p := range parts {
			if !strings.Contains(out, p) {
				t.Errorf("%q is missing in:\n%s", p, out)
			}
		}
	}
	mustMoldau(t, n, "topic", "create", "jobs")
	jars.Run(t, "a\nb\nc\n", consoleProducer, "--bootstrap-server", n.Kafka, "--topic", "jobs")
	mustMoldau(t, n, "config", "alter", "group", "g", "--config", "moldau.share.redelivery.backoff.ms=60000")
	mustMoldau(t, n, "consume", "jobs", "--share", "--group", "g", "--num", "1", "--ack", "release")
	expect(groups("--describe", "--group", "g"), "g jobs 0 0 3")
	groups("--reset-offsets", "--group", "g", "--topic", "jobs", "--to-earliest", "--execute")
	expect(jars.Run(t, "", "org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--bootstrap-server", n.Kafka, "--topic", "jobs", "--group", "g", "--max-messages", "3"), "a\nb\nc\n")
	expect(groups("--describe", "--group", "g"), "g jobs 0 3 0")
	expect(groups("--list", "--state"), "g Empty")
	expect(groups("--delete", "--group", "g"), "successful")
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	dump := func(topic, decoder string) string {
		return jars.DumpLogSegments(t, decoder, "--files", filepath.Join(n.Data, topic+"-0", fmt.Sprintf("%020d.log", 0)))
	}
	expect(dump("__share_group_state", "--share-group-state-decoder"), `"groupId":"g"`, `"startOffset":3`, `"deliveryCount":1`)
	expect(dump("__consumer_offsets", "--offsets-decoder"), `"subscribedTopicNames":["jobs"]`, `"initializedTopics":[{`, `"assignedPartitions":[{`)
}

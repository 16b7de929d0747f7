package cluster

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// The group, its topic and the topic's partition count.
const (
	sharedGroup     = "members"
	groupTopic      = "numbers"
	groupPartitions = 12
)

func groupFlags() []string {
	return append([]string{
		"--set", "group.consumer.heartbeat.interval.ms=200", "--set", "group.consumer.min.heartbeat.interval.ms=200",
		"--set", "group.consumer.session.timeout.ms=6000", "--set", "group.consumer.min.session.timeout.ms=6000",
		"--set", "group.consumer.assignment.interval.ms=100", "--set", "group.initial.rebalance.delay.ms=0",
	}, nodeFlags...)
}

// groupRun writes consecutive numbers to a topic and tracks which of them a group has consumed.
type groupRun struct {
	t       *testing.T
	ctx     context.Context
	cancel  func()
	cluster *node.Cluster
	client  *kgo.Client
	admin   *kadm.Client
	written int

	mu   sync.Mutex
	seen map[string]bool
}

func newGroupRun(t *testing.T, cluster *node.Cluster) *groupRun {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	r := &groupRun{t: t, ctx: ctx, cancel: cancel, cluster: cluster, seen: map[string]bool{}}
	r.client = r.connect(kgo.DefaultProduceTopic(groupTopic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	r.admin = kadm.NewClient(r.client)
	if _, err := r.admin.CreateTopic(ctx, groupPartitions, 3, nil, groupTopic); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *groupRun) connect(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(r.cluster.Kafka()...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(client.Close)
	return client
}

// until writes records until done returns true.
func (r *groupRun) until(what string, done func() bool) {
	r.t.Helper()
	for tick := time.Tick(50 * time.Millisecond); ; <-tick {
		var records []*kgo.Record
		for range groupPartitions {
			records = append(records, kgo.StringRecord(strconv.Itoa(r.written)))
			r.written++
		}
		if err := r.client.ProduceSync(r.ctx, records...).FirstErr(); err != nil || r.ctx.Err() != nil {
			r.t.Fatalf("waiting until %s: %v\n%s", what, err, r.describe("--members"))
		}
		if done() {
			return
		}
	}
}

func (r *groupRun) consumed(value string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen[value] = true
}

// franz starts a franz-go member. The returned function makes it leave.
func (r *groupRun) franz(opts ...kgo.Opt) (leave func()) {
	client := r.connect(append(opts, kgo.ConsumerGroup(sharedGroup), kgo.ConsumeTopics(groupTopic), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.AutoCommitInterval(100*time.Millisecond), kgo.HeartbeatInterval(200*time.Millisecond), kgo.Balancers(kgo.RangeBalancer()))...)
	go func() {
		for fetches := client.PollFetches(r.ctx); !fetches.IsClientClosed() && r.ctx.Err() == nil; fetches = client.PollFetches(r.ctx) {
			fetches.EachRecord(func(record *kgo.Record) { r.consumed(string(record.Value)) })
		}
	}()
	return client.Close
}

// external starts a member that prints its records. The returned function kills it.
func (r *groupRun) external(cmd *exec.Cmd) (kill func()) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		r.t.Fatal(err)
	}
	var killed atomic.Bool
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if line := (outputLine{}); json.Unmarshal(lines.Bytes(), &line) == nil && line.Name == "record_data" {
				r.consumed(line.Value)
			}
		}
		if err := cmd.Wait(); !killed.Load() {
			r.t.Errorf("%s exited: %v\n%.5000s", cmd, err, stderr.String())
			r.cancel()
		}
	}()
	kill = sync.OnceFunc(func() {
		killed.Store(true)
		_ = cmd.Process.Kill() // it may have exited
		<-ended
	})
	r.t.Cleanup(kill)
	return kill
}

// describe returns the output of moldau group describe.
func (r *groupRun) describe(flags ...string) string {
	out, _ := exec.Command(node.Binary(r.t), append([]string{"group", "describe", sharedGroup, "-b", r.cluster.Seeds()}, flags...)...).CombinedOutput()
	return string(out)
}

// awaitStable waits until the group has the given type and members, each partition has one owner,
// and the group has consumed every record that was written before.
func (r *groupRun) awaitStable(groupType string, members int) {
	r.t.Helper()
	r.until("the "+groupType+" group is stable with "+strconv.Itoa(members)+" members", func() bool {
		var groups []struct {
			Type, State string
			Members     []struct{ Partitions int }
			Offsets     []struct{ MemberID string }
		}
		if json.Unmarshal([]byte(r.describe("--format", "json")), &groups) != nil || len(groups) != 1 {
			return false
		}
		g, assigned := groups[0], 0
		for _, m := range g.Members {
			assigned += m.Partitions
		}
		return g.Type == groupType && g.State == "Stable" && len(g.Members) == members && assigned == groupPartitions &&
			!slices.ContainsFunc(g.Offsets, func(o struct{ MemberID string }) bool { return o.MemberID == "" })
	})
	next, end := 0, r.written
	r.until("the group has consumed and committed every record", func() bool {
		committed, _ := r.admin.FetchOffsets(r.ctx, sharedGroup)
		sum := 0
		committed.Each(func(o kadm.OffsetResponse) { sum += int(o.At) })
		r.mu.Lock()
		defer r.mu.Unlock()
		for r.seen[strconv.Itoa(next)] {
			next++
		}
		return next >= end && sum >= end
	})
}

// killCoordinator kills the group's coordinator and restarts it.
func (r *groupRun) killCoordinator() {
	r.t.Helper()
	var id int32
	r.until("the coordinator is known and all replicas are in sync", func() bool {
		lagging, err := node.Whole(r.ctx, r.client, groupTopic, "__consumer_offsets")
		found := r.admin.FindGroupCoordinators(r.ctx, sharedGroup)[sharedGroup]
		id = found.NodeID
		return err == nil && lagging == "" && found.Err == nil
	})
	r.cluster.Kill(id)
	r.until("records are written without the coordinator", func() bool { return true })
	if err := r.cluster.Restart(id); err != nil {
		r.t.Fatal(err)
	}
}

// A group of franz-go clients moves to the consumer protocol and back under load, and loses its
// coordinator while it has members of both protocols.
func TestGroupMigratesUnderLoad(t *testing.T) {
	r := newGroupRun(t, node.StartCluster(t, groupFlags()...))
	r.franz()
	r.awaitStable("classic", 1)
	leave := r.franz(kgo.ServerSideBalancer())
	r.awaitStable("consumer", 2)
	if out := r.describe("--members"); !strings.Contains(out, " classic ") || strings.Count(out, " consumer ") != 2 {
		t.Errorf("the description does not show both protocols:\n%s", out)
	}
	r.killCoordinator()
	r.awaitStable("consumer", 2)
	leave()
	r.awaitStable("classic", 1)
}

// Java, librdkafka and franz-go clients share one group while clients and coordinators are killed.
// Kafka's own decoder then reads the group's records.
func TestConsumerGroupOfAllClients(t *testing.T) {
	peer.Heavy(t)
	o := otherClients(t)
	r := newGroupRun(t, node.StartCluster(t, groupFlags()...))
	java := func(protocol, settings string) func() {
		path := filepath.Join(t.TempDir(), "consumer.properties")
		if err := os.WriteFile(path, []byte("reconnect.backoff.max.ms=200\n"+settings), 0o600); err != nil {
			t.Fatal(err)
		}
		return r.external(o.jars.Command("org.apache.kafka.tools.VerifiableConsumer", "--bootstrap-server", r.cluster.Seeds(), "--topic", groupTopic,
			"--group-id", sharedGroup, "--group-protocol", protocol, "--reset-policy", "earliest", "--verbose", "--command-config", path))
	}
	librdkafka := func(subscription string) func() {
		return r.external(exec.Command(o.python, filepath.Join("testdata", "group_member.py"), r.cluster.Seeds(), sharedGroup, subscription))
	}
	killClassic := java("classic", "session.timeout.ms=6000\nheartbeat.interval.ms=200\n")
	r.awaitStable("classic", 1)
	killJava, killLibrdkafka := java("consumer", "group.instance.id=static\n"), librdkafka("^numb.*")
	r.franz(kgo.ServerSideBalancer())
	r.awaitStable("consumer", 4)
	r.killCoordinator()
	killLibrdkafka()
	r.awaitStable("consumer", 3)
	librdkafka(groupTopic)
	killClassic()
	killJava()
	r.killCoordinator()
	r.awaitStable("consumer", 2)
	java("consumer", "group.instance.id=static\n")
	r.awaitStable("consumer", 3)
	r.checkRecordsWithKafka(o)
}

// checkRecordsWithKafka decodes __consumer_offsets with kafka-dump-log.
func (r *groupRun) checkRecordsWithKafka(o others) {
	r.until("all replicas are in sync", func() bool {
		lagging, err := node.Whole(r.ctx, r.client, "__consumer_offsets")
		return err == nil && lagging == ""
	})
	segment := filepath.Join(r.cluster.Node(1).Data, "__consumer_offsets-0", "00000000000000000000.log")
	if err := r.cluster.Stop(1); err != nil { // a running node's segment can end with an unfinished batch
		r.t.Fatal(err)
	}
	out := o.jars.DumpLogSegments(r.t, "--offsets-decoder", "--files", segment)
	if _, problem, failed := strings.Cut(out, "Error at offset"); failed {
		r.t.Fatalf("Kafka cannot decode the record at offset%.500s", problem)
	}
	for _, field := range []string{
		`"metadataHash":`, `"assignmentTimestamp":`, `"assignmentEpochs":[`, `"instanceId":"static"`, `"supportedProtocols":[{"name":"range"`, `"topics":["numbers"]`,
	} {
		if !strings.Contains(out, field) {
			r.t.Errorf("Kafka decoded no record with %s", field)
		}
	}
}

package streams

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const (
	javaPartitions = 4
	javaWords      = 23
	javaTimeout    = 10 * time.Minute
)

// javaCounts runs CountByValue.java on a cluster and compares its output with the input.
type javaCounts struct {
	*cluster
	nodes *node.Cluster
	next  func() *kgo.Record
	// written and counted hold the number of input records and the last output of each word.
	written, counted map[string]int64
}

func newJavaCounts(t *testing.T, properties ...string) *javaCounts {
	var flags []string
	for _, p := range append(properties,
		"group.streams.min.session.timeout.ms=6000", "group.streams.session.timeout.ms=10000", "group.streams.min.heartbeat.interval.ms=500",
		"group.streams.heartbeat.interval.ms=500", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "broker.session.timeout.ms=3000",
	) {
		flags = append(flags, "--set", p)
	}
	j := &javaCounts{cluster: &cluster{t: t}, nodes: node.StartCluster(t, flags...), written: map[string]int64{}, counted: map[string]int64{}}
	ctx, cancel := context.WithTimeout(t.Context(), javaTimeout)
	t.Cleanup(cancel)
	j.ctx, j.fail = context.WithCancelCause(ctx)
	j.brokers = j.nodes.Kafka()[0]
	j.cl = j.client()
	created, err := kadm.NewClient(j.cl).CreateTopics(j.ctx, javaPartitions, node.Nodes, nil, "in", "out")
	j.must(err)
	j.must(created.Error())
	j.next = j.read("out")
	return j
}

// start starts an instance with a state directory and returns a function that kills it.
func (j *javaCounts) start(jars kafkajvm.Jars, dir string, port int) (kill func()) {
	cmd := jars.Command(filepath.Join("testdata", "CountByValue.java"),
		"bootstrap.servers="+j.nodes.Seeds(), "state.dir="+dir, fmt.Sprint("application.server=instance.invalid:", port))
	log, err := os.CreateTemp(dir, "log")
	j.must(err)
	_, err = cmd.StdinPipe()
	j.must(err)
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, append(os.Environ(), "ROCKSDB_SHAREDLIB_DIR="+j.t.TempDir())
	j.must(cmd.Start())
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()         // reports the signal
		_ = log.Close()
	})
	j.t.Cleanup(func() {
		kill()
		if text, _ := os.ReadFile(log.Name()); j.t.Failed() {
			j.t.Logf("end of the log of instance %d:\n%s", port, text[max(0, len(text)-6000):])
		}
	})
	return kill
}

func (j *javaCounts) write(n int) {
	records := make([]*kgo.Record, n)
	for i := range records {
		word := fmt.Sprint("word", (i*i+len(j.counted))%javaWords)
		records[i] = &kgo.Record{Topic: "in", Key: fmt.Append(nil, i), Value: []byte(word)}
		j.written[word]++
	}
	j.must(j.cl.ProduceSync(j.ctx, records...).FirstErr())
}

// check reads output records until at most pending input records have none. The counts of a word must
// be 1, 2, 3 and so on.
func (j *javaCounts) check(pending int64) {
	missing := int64(0)
	for word, n := range j.written {
		missing += n - j.counted[word]
	}
	for ; missing > pending; missing-- {
		r := j.next()
		word := string(r.Key)
		if j.counted[word]++; countOf(r) != j.counted[word] || countOf(r) > j.written[word] {
			j.t.Fatalf("%s has count %d, want %d of %d", word, countOf(r), j.counted[word], j.written[word])
		}
	}
}

// await waits until the group is stable and its members have the given numbers of tasks in total.
func (j *javaCounts) await(members, standbys int) kmsg.StreamsGroupDescribeResponseGroup {
	count := func(list []kmsg.TaskIDs) (n int) {
		for _, ids := range list {
			n += len(ids.Partitions)
		}
		return n
	}
	var g kmsg.StreamsGroupDescribeResponseGroup
	for poll := time.Tick(200 * time.Millisecond); j.ctx.Err() == nil; <-poll {
		coordinator := j.cl.Broker(int(kadm.NewClient(j.cl).FindGroupCoordinators(j.ctx, "counts")["counts"].NodeID))
		resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{"counts"}, IncludeTopologyDescription: true}).RequestWith(j.ctx, coordinator)
		if err != nil || len(resp.Groups) != 1 {
			continue
		}
		g = resp.Groups[0]
		replicas := 0
		unbalanced := slices.ContainsFunc(g.Members, func(m kmsg.StreamsGroupDescribeResponseGroupMember) bool {
			replicas += count(m.Assignment.StandbyTasks) + count(m.Assignment.WarmupTasks)
			return count(m.Assignment.ActiveTasks) != 2*javaPartitions/members
		})
		if g.State == "Stable" && len(g.Members) == members && !unbalanced && replicas == standbys {
			return g
		}
	}
	j.t.Fatalf("the group did not become stable with %d members: %+v", members, g)
	return g
}

// Kafka Streams 4.3 and 4.4 share a streams group and count every record exactly once, while
// instances and brokers are killed.
func TestJavaStreamsGroupSurvivesKills(t *testing.T) {
	jars := []kafkajvm.Jars{kafkajvm.Streams43(t), kafkajvm.Streams(t)}
	j := newJavaCounts(t, "group.streams.num.standby.replicas=1")
	dirs := []string{t.TempDir(), t.TempDir()}
	kill := []func(){j.start(jars[0], dirs[0], 1), j.start(jars[1], dirs[1], 2)}
	j.await(2, javaPartitions)
	const batch = 6000
	for round := range 3 {
		broker, instance := int32(round+1), round%2
		j.write(batch)
		j.check(batch - 100) // the instances are now in the middle of the batch
		kill[instance]()
		j.write(batch)
		j.nodes.Kill(broker)
		j.check(batch)
		j.must(j.nodes.Restart(broker))
		kill[instance] = j.start(jars[instance], dirs[instance], instance+1)
		j.await(2, javaPartitions)
	}
	j.write(javaWords)
	j.check(0)
	j.must(j.nodes.Fallen())
}

// A new instance restores its tasks as warm-up tasks before it runs them. The group also stores the
// topology description and the members' endpoints.
func TestJavaStreamsGroupWarmsUp(t *testing.T) {
	jars := kafkajvm.Streams(t)
	j := newJavaCounts(t, "group.streams.acceptable.recovery.lag=10", "group.streams.task.offset.interval.ms=3600000")
	j.start(jars, t.TempDir(), 1)
	j.write(5000)
	j.check(0)
	j.start(jars, t.TempDir(), 2)
	g := j.await(2, 0)
	j.write(5000)
	j.check(0)
	if !strings.Contains(j.nodes.Log(1)+j.nodes.Log(2)+j.nodes.Log(3), "a warm-up task caught up") {
		t.Error("the tasks moved without a warm-up")
	}
	if d := g.TopologyDescription; d == nil || len(d.Subtopologies) != 2 || d.Subtopologies[0].Nodes[0].Name == "" {
		t.Errorf("the topology description is %+v", d)
	}
	if a, b := g.Members[0].UserEndpoint, g.Members[1].UserEndpoint; a == nil || b == nil || a.Port+b.Port != 3 {
		t.Errorf("the endpoints are %v and %v", a, b)
	}
	j.checkRecords()
}

// checkRecords checks that Kafka's tool decodes the group's records in __consumer_offsets.
func (j *javaCounts) checkRecords() {
	data := j.nodes.Node(1).Data
	j.must(j.nodes.Stop(1))
	files, err := filepath.Glob(filepath.Join(data, "__consumer_offsets-*", "*.log"))
	j.must(err)
	out := kafkajvm.Tools(j.t).DumpLogSegments(j.t, "--offsets-decoder", "--files", strings.Join(files, ","))
	for _, want := range []string{
		`"validatedTopologyEpoch":0,"lastAssignmentConfigs":[{"key":"num.standby.replicas","value":"0"}]`, `"userEndpoint":{"host":"instance.invalid","port":2}`,
		`"assignmentTimestamp":`, `"warmupTasks":[{"subtopologyId":"1"`, `"assignmentEpochs":[`, `"sourceTopics":["in"]`,
	} {
		if !strings.Contains(out, want) {
			j.t.Errorf("Kafka's tool does not show %s", want)
		}
	}
	if i := strings.Index(out, "Error at offset"); i >= 0 {
		j.t.Errorf("Kafka's tool cannot decode a record: %.300s", out[i:])
	}
}

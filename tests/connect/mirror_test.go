package connect

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// mirrorSettings is an mm2.properties file that mirrors cluster a to cluster b with exactly-once
// support.
const mirrorSettings = `clusters=a,b
a.bootstrap.servers=%s
b.bootstrap.servers=%s
a->b.enabled=true
a->b.topics=in
a.consumer.isolation.level=read_committed
b.exactly.once.source.support=enabled
emit.heartbeats.enabled=false
replication.factor=3
offset-syncs.topic.replication.factor=3
checkpoints.topic.replication.factor=3
config.storage.replication.factor=3
offset.storage.replication.factor=3
status.storage.replication.factor=3
b.session.timeout.ms=3000
b.heartbeat.interval.ms=500
b.scheduled.rebalance.max.delay.ms=0
b.offset.flush.interval.ms=200
offset.storage.partitions=1
status.storage.partitions=1
tasks.max=2
plugin.discovery=service_load
b.plugin.discovery=service_load
`

const mirrored = 3 // partitions

// MirrorMaker 2 copies each record of a topic to another cluster exactly once, and copies no
// aborted records.
func TestMirrorMakerUnderKills(t *testing.T) {
	jars := kafkajvm.Connect(t)
	a, b := node.StartCluster(t, flags...), node.StartCluster(t, flags...)
	mirror := &fixture{T: t, dir: t.TempDir()}
	mirror.properties = mirror.dir + "/mm2.properties"
	if err := os.WriteFile(mirror.properties, fmt.Appendf(nil, mirrorSettings, a.Seeds(), b.Seeds()), 0o600); err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(a.Kafka()...), kgo.DefaultProduceTopic("in"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, mirrored, node.Nodes, nil, "in"); err != nil {
		t.Fatal(err)
	}
	d := &drill{T: t, cluster: b}
	d.newWorker = func(int) *exec.Cmd {
		worker := jars.Command("org.apache.kafka.connect.mirror.MirrorMaker", mirror.properties)
		mirror.start(worker)
		return worker
	}
	d.workers = []*exec.Cmd{d.newWorker(0)}
	d.write = func(from, to int) {
		abortSome(t, a)
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		for i := from; i < to; i++ {
			for p := range int32(mirrored) {
				client.Produce(ctx, &kgo.Record{Partition: p, Value: []byte(strconv.Itoa(i))}, func(_ *kgo.Record, err error) {
					if err != nil {
						t.Errorf("write to the source: %v", err)
					}
				})
			}
		}
		if err := client.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}
	d.faults = []func(){
		func() { d.killNode(b, 1) },
		func() { d.killWorker(0) },
		func() { d.killNode(a, 2) },
		func() { d.killNode(b, 3) },
	}
	var lanes []lane
	for p := range int32(mirrored) {
		lanes = append(lanes, lane{"a.in", p})
	}
	d.run(lanes...)
}

// abortSome writes to each partition in a transaction that is never committed, even if the abort
// fails.
func abortSome(t *testing.T, c *node.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.TransactionalID("aborts"), kgo.DefaultProduceTopic("in"),
		kgo.TransactionTimeout(5*time.Second), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	for p := range int32(mirrored) {
		client.Produce(ctx, &kgo.Record{Partition: p, Value: []byte("aborted")}, nil)
	}
	if err := client.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	if err := client.EndTransaction(ctx, kgo.TryAbort); err != nil {
		t.Logf("abort: %v; the next producer does it", err)
	}
}

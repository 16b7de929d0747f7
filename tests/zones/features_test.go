package zones

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// trialsMax limits the runs of a feature's test during which the followers fall back.
const trialsMax = 3

// TestFeatures runs each feature on topics that replicate through the store. The cluster has TLS, SASL and
// encryption at rest.
func TestFeatures(t *testing.T) {
	peer.Heavy(t)
	c := newRacks(t)
	c.secure()
	c.start("file://"+c.storeDir(), node.SetFlags("moldau.backup.enable=true", "moldau.replication.path=store")...)
	c.createWarmUp()
	for _, feature := range []struct {
		name string
		run  func(*trial)
	}{
		{"idempotence", (*trial).idempotence},
		{"transactions", (*trial).transactions},
		{"compaction", (*trial).compaction},
		{"classic-group", (*trial).classicGroup},
		{"consumer-group", (*trial).consumerGroup},
		{"share-group", (*trial).shareGroup},
		{"streams-group", (*trial).streamsGroup},
		{"tiering", (*trial).tiering},
		{"encryption", (*trial).encryption},
		{"topic-restore", (*trial).topicRestore},
		{"cluster-restore", (*trial).clusterRestore},
		{"mirror-source", (*trial).mirrorSource},
		{"mirror-target", (*trial).mirrorTarget},
		{"reassignment", (*trial).reassignment},
		{"directory-move", (*trial).directoryMove},
		{"client-quotas", (*trial).clientQuotas},
		{"replication-throttle", (*trial).replicationThrottle},
	} {
		t.Run(feature.name, func(t *testing.T) { c.in(t).try(feature.name, feature.run) })
	}
	c.must(c.Fallen())
}

func (c *racks) storeDir() string { return filepath.Join(c.dir, "store") }

// trial is one run of a feature's test.
type trial struct {
	*racks
	// name is unique. It is the name of the trial's topic and of its group.
	name string
	// bypasses describes the writes that did not use the store.
	bypasses []string
}

// try runs a feature's test. A wrong result always fails. A busy host can delay a bundle until the followers
// fall back, so writes that did not use the store repeat the test if that has happened.
func (c *racks) try(name string, run func(*trial)) {
	const failures = "moldau_replication_store_failures_total"
	for n := 1; ; n++ {
		c.awaitStorePath()
		before := c.metrics().Sum(failures)
		f := &trial{racks: c, name: fmt.Sprint(name, n)}
		run(f)
		if len(f.bypasses) == 0 {
			return
		}
		c.t.Log(strings.Join(f.bypasses, "\n"))
		if n == trialsMax || c.metrics().Sum(failures) == before {
			c.t.Fatal("the store did not carry the records")
		}
	}
}

// warmUpTopic has a partition for each leader.
const warmUpTopic = "warm-up"

func (c *racks) createWarmUp() {
	c.moldau("topic create " + warmUpTopic + " --partitions 3 -c moldau.replication.path=store")
}

// awaitStorePath writes until all leaders reach all their followers through the store.
func (c *racks) awaitStorePath() {
	c.t.Helper()
	client := c.client()
	defer client.Close()
	c.await(func() error {
		network, store := c.traffic(warmUpTopic, func() {
			var records []*kgo.Record
			for p := range int32(node.Nodes) {
				records = append(records, labeledRecord(warmUpTopic, "warm-up"))
				records[p].Partition = p
			}
			c.must(client.ProduceSync(c.context(), records...).FirstErr())
		})
		return wait.Expect(network == 0 && store > 0, "%v bytes used the network, and %v the store", network, store)
	})
}

// traffic returns the bytes of a topic that have crossed racks while do ran.
func (c *racks) traffic(topic string, do func()) (network, store float64) {
	c.t.Helper()
	networkBefore, storeBefore := c.metrics().CrossRackBytes(topic)
	do()
	network, store = c.metrics().CrossRackBytes(topic)
	return network - networkBefore, store - storeBefore
}

// throughStore checks that the store carries at least 90% of the bytes that do writes to a topic.
func (f *trial) throughStore(topic string, do func()) {
	f.t.Helper()
	network, store := f.traffic(topic, do)
	text := fmt.Sprintf("%s: %v bytes used the store, and %v the network", topic, store, network)
	f.t.Log(text)
	if store <= 0 || store < 9*network {
		f.bypasses = append(f.bypasses, text)
	}
}

// create creates the trial's topic with one partition, which broker 1 leads.
func (f *trial) create(flags ...string) {
	f.t.Helper()
	f.moldau("topic create " + f.name + " -c moldau.replication.path=store -c moldau.leader.racks=" + node.Rack(1) + " " + strings.Join(flags, " "))
	f.awaitLeader(f.name, 1)
}

// fill is like write, and checks that the store carries the records.
func (f *trial) fill(topic, prefix string, options ...kgo.Opt) (written []string) {
	f.t.Helper()
	f.throughStore(topic, func() { written = f.write(topic, prefix, options...) })
	return written
}

// wantReplicated checks the records of a topic that broker 1 leads, on all replicas.
func (f *trial) wantReplicated(topic string, want []string, options ...kgo.Opt) {
	f.t.Helper()
	f.wantRecords(topic, want, options...)
	f.onFollowers(topic, func() { f.wantRecords(topic, want, options...) })
}

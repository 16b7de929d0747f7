package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/zones"
)

const (
	storePath      = zones.PathProperty + "=store"
	bundleLifetime = 2 * time.Second
)

// zoned is a cluster with racks and a slow store, on a virtual clock. Node 1 leads its topics.
type zoned struct {
	*cluster
	bucket  *testStore
	racks   string // one letter for each node
	written map[string][]string
}

func withZones(t *testing.T, racks string, test func(c *zoned), prepare ...func(*cluster)) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := &zoned{cluster: newCluster(t), bucket: newTestStore(), racks: racks, written: map[string][]string{}}
		c.store = c.bucket
		c.tuning.Tier = quickTier
		c.tuning.Tier.Interval = 200 * time.Millisecond
		c.tuning.Tier.BackoffMax = time.Second
		c.tuning.BundleLifetime = bundleLifetime
		for _, p := range prepare {
			p(c.cluster)
		}
		defer c.stopAll()
		c.disturb(nil)
		for id := int32(1); int(id) <= len(racks); id++ {
			c.start(id)
		}
		for id := int32(1); int(id) <= len(racks); id++ {
			c.nodes[id].awaitReady()
		}
		test(c)
	})
}

func (c *zoned) start(id int32) *node {
	properties := []config.Property{
		{Name: "controller.quorum.voters", Value: threeVoters}, oneCoordinator,
		{Name: "broker.rack", Value: c.racks[id-1 : id]}, {Name: "leader.imbalance.check.interval.seconds", Value: "1"},
	}
	if id > 3 {
		properties = append(properties, config.Property{Name: "process.roles", Value: "broker"},
			config.Property{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092", id)})
	}
	return c.begin(id, properties...)
}

func isBundle(name string) bool { return strings.Contains(name, "/bundles/") }

// disturb gives the requests for bundles a fault in addition to their usual latency. fault may be nil.
func (c *zoned) disturb(fault func(op simstore.Op, name string) simstore.Fault) {
	c.bucket.inject(func(op simstore.Op, name string) (f simstore.Fault) {
		if !isBundle(name) {
			return f
		}
		if fault != nil {
			f = fault(op, name)
		}
		f.Delay += map[simstore.Op]time.Duration{simstore.Put: 100 * time.Millisecond, simstore.Get: 40 * time.Millisecond}[op]
		return f
	})
}

// requests counts the requests of one kind for bundles.
func (c *zoned) requests(op simstore.Op) (n int) {
	c.bucket.mu.Lock()
	defer c.bucket.mu.Unlock()
	for _, r := range c.bucket.requests {
		if strings.HasPrefix(r, string(op)+" ") && isBundle(r) {
			n++
		}
	}
	return n
}

func (c *zoned) bundles() []string {
	return slices.DeleteFunc(c.bucket.Bucket.Names(), func(name string) bool { return !isBundle(name) })
}

func (c *zoned) create(topic string, configs ...string) {
	c.createLedBy(topic, []int32{1, 2, 3}, configs...)
	pass(time.Second)
}

// write appends one record of about the given size through node 1, and returns how long that took.
func (c *zoned) write(topic string, acks int16, size int) time.Duration {
	c.t.Helper()
	cl := c.nodes[1].client()
	defer cl.conn.Close()
	value := fmt.Sprintf("%s%0*d", planted, size, len(c.written[topic]))
	began := time.Now()
	code := kafka.ErrorCode(cl.produce(topic, 0, acks, records(c.t, batch.CodecNone, value)).ErrorCode)
	if code != kafka.ErrNone {
		c.t.Fatalf("write to %s: %s", topic, code)
	}
	c.written[topic] = append(c.written[topic], value)
	return time.Since(began)
}

// load writes large and tiny batches without waiting for the followers, and then one with acks=all. It returns
// the wait for that one.
func (c *zoned) load(topics ...string) time.Duration {
	c.t.Helper()
	for range 5 {
		for _, topic := range topics {
			c.write(topic, 1, 10_000)
			c.write(topic, 1, 1)
		}
		pass(20 * time.Millisecond)
	}
	return c.write(topics[0], -1, 10_000)
}

func (c *zoned) metrics(id int32) *observe.Snapshot {
	var s observe.Snapshot
	c.nodes[id].broker.Snapshot(&s)
	return &s
}

// traffic returns the bytes of a topic that node 1 has sent to other racks while it ran do.
func (c *zoned) traffic(topic string, do func()) (network, store uint64) {
	read := func() (found observe.CrossRackTopic) {
		for _, x := range c.metrics(1).StorePath.Topics {
			if x.Name == topic {
				found = x
			}
		}
		return found
	}
	before := read()
	do()
	after := read()
	return after.NetworkBytes - before.NetworkBytes, after.StoreBytes - before.StoreBytes
}

// awaitStore writes until at most 3% of a topic's bytes use the network.
func (c *zoned) awaitStore(topic string) {
	c.t.Helper()
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); pass(200 * time.Millisecond) {
		network, store := c.traffic(topic, func() { c.load(topic) })
		if store > 0 && network*100 <= store*3 {
			return
		}
	}
	c.t.Fatalf("topic %s does not use the store", topic)
}

// wantRecords checks that each node has exactly the written records of a topic.
func (c *zoned) wantRecords(topic string) {
	c.t.Helper()
	c.write(topic, -1, 1)
	pass(time.Second)            // for the high watermarks of the followers
	for id, n := range c.nodes { //det:ok all are checked
		cl := n.client()
		var got []string
		for len(got) < len(c.written[topic]) {
			more := values(c.t, cl.fetchFrom(c.racks[id-1:id], topic, 0, int64(len(got))).RecordBatches)
			if len(more) == 0 {
				break
			}
			got = append(got, more...)
		}
		cl.conn.Close()
		same := slices.EqualFunc(got, c.written[topic], strings.HasSuffix)
		if !same {
			c.t.Fatalf("node %d has %d records of %s, and not the %d that were written", id, len(got), topic, len(c.written[topic]))
		}
	}
}

func TestStorePathSavesTraffic(t *testing.T) {
	withZones(t, "abc", func(c *zoned) {
		c.create("t", storePath)
		c.create("u", storePath)
		c.create("plain")
		c.awaitStore("t")
		c.awaitStore("u")
		puts, gets := c.requests(simstore.Put), c.requests(simstore.Get)
		began := time.Now()
		network, store := c.traffic("t", func() {
			for range 10 {
				c.write("t", 1, 10_000)
				plain := c.write("plain", -1, 10_000)
				wait := c.load("t", "u")
				if plain > 50*time.Millisecond || wait < 140*time.Millisecond || wait > 500*time.Millisecond {
					c.t.Errorf("acks=all took %v of virtual time through the store, and %v for an ordinary topic", wait, plain)
				}
			}
		})
		puts = c.requests(simstore.Put) - puts
		gets = c.requests(simstore.Get) - gets
		if network*100 > store*3 || float64(puts) > 4*time.Since(began).Seconds()+1 || gets != 2*puts {
			c.t.Errorf("%d bytes used the network and %d the store, with %d uploads and %d downloads in %v", network, store, puts, gets, time.Since(began))
		}
		network, store = c.traffic("plain", func() { c.load("plain") })
		if network == 0 || store > 0 {
			c.t.Errorf("an ordinary topic sent %d bytes over the network and %d through the store", network, store)
		}
		for _, topic := range []string{"t", "u", "plain"} {
			c.wantRecords(topic)
		}
		pass(2 * bundleLifetime)
		if len(c.bundles()) > 0 {
			c.t.Errorf("the bundles %v remain", c.bundles())
		}
	})
}

func TestStorePathIsOnlyForOtherRacks(t *testing.T) {
	withZones(t, "aab", func(c *zoned) {
		c.create("plain")
		c.load("plain")
		pass(2 * bundleLifetime)
		if c.requests(simstore.Put)+c.requests(simstore.List) > 0 {
			c.t.Error("a cluster with only ordinary topics uses the store")
		}
		c.create("t", storePath)
		c.awaitStore("t")
		c.wantRecords("t")
		if c.nodes[2].events.has("store-path") || c.requests(simstore.Get) != c.requests(simstore.Put) {
			c.t.Error("the follower in the leader's rack uses the store")
		}
	})
}

func TestStorePathFallsBack(t *testing.T) {
	only := func(op simstore.Op, f simstore.Fault) func(*zoned, simstore.Op, string) simstore.Fault {
		return func(_ *zoned, requested simstore.Op, _ string) simstore.Fault {
			if requested == op {
				return f
			}
			return simstore.Fault{}
		}
	}
	for _, x := range []struct {
		name  string
		fault func(*zoned, simstore.Op, string) simstore.Fault
	}{
		{"uploads fail", only(simstore.Put, simstore.Fault{Err: simstore.ErrUnavailable, Lands: true})},
		{"uploads hang", only(simstore.Put, simstore.Fault{Hang: true})},
		{"downloads hang", only(simstore.Get, simstore.Fault{Hang: true})},
		{"downloads are corrupt", only(simstore.Get, simstore.Fault{Flip: true})},
		{"both are slow", func(*zoned, simstore.Op, string) simstore.Fault { return simstore.Fault{Delay: 700 * time.Millisecond} }},
		{"objects are lost", func(c *zoned, _ simstore.Op, name string) simstore.Fault {
			c.bucket.Bucket.Lose(name)
			return simstore.Fault{}
		}},
	} {
		t.Run(x.name, func(t *testing.T) {
			withZones(t, "abc", func(c *zoned) {
				c.create("t", storePath)
				c.awaitStore("t")
				before := c.nodes[1].broker.Image().TopicByName("t").Partition(0)
				c.disturb(func(op simstore.Op, name string) simstore.Fault { return x.fault(c, op, name) })
				longest := c.write("t", -1, 10_000) // nothing follows that could reveal a gap
				for range 12 {
					longest = max(longest, c.load("t"))
					pass(500 * time.Millisecond)
				}
				follower := c.metrics(2)
				if longest > 2*time.Second || len(follower.StorePath.Fallbacks) != 1 || follower.Replication.CorruptAnswers > 0 {
					c.t.Errorf("a write waited %v of virtual time, and a follower has %+v and %+v", longest, follower.StorePath, follower.Replication)
				}
				if c.nodes[2].events.count("store-path-fallback") != 1 || c.metrics(1).StorePath.PendingBytes > 100 {
					c.t.Errorf("the fallback is not logged once, or the leader has %+v", c.metrics(1).StorePath)
				}
				c.disturb(nil)
				c.awaitStore("t")
				c.wantRecords("t")
				pass(2 * bundleLifetime)
				after := c.nodes[1].broker.Image().TopicByName("t").Partition(0)
				if after.PartitionEpoch != before.PartitionEpoch || len(c.metrics(2).StorePath.Fallbacks) > 0 || len(c.bundles()) > 0 {
					c.t.Errorf("the partition is %+v, a follower has %+v, and the bundles %v remain", after, c.metrics(2).StorePath, c.bundles())
				}
			})
		})
	}
}

func TestStorePathChangesUnderLoad(t *testing.T) {
	withZones(t, "abc", func(c *zoned) {
		c.create("t")
		cl := c.nodes[1].client()
		defer cl.conn.Close()
		for range 2 {
			cl.setTopic("t", zones.PathProperty, zones.PathStore)
			c.awaitStore("t")
			c.write("t", 1, 10_000)
			cl.setTopic("t", zones.PathProperty, zones.PathNetwork)
			_, store := c.traffic("t", func() { c.load("t") })
			if store > 0 {
				c.t.Errorf("%d bytes still use the store", store)
			}
		}
		c.wantRecords("t")
	})
}

// A follower catches up and joins the ISR over the network, and other brokers delete a stopped leader's bundles.
func TestStorePathWithRestarts(t *testing.T) {
	withZones(t, "abc", func(c *zoned) {
		c.create("t", storePath)
		c.awaitStore("t")
		c.stop(3)
		c.load("t")
		c.start(3).awaitReady()
		c.awaitStore("t")
		c.wantRecords("t")
		c.load("t")
		c.stop(1)
		got := c.readAll("t")
		if len(got) != len(c.written["t"]) || len(c.bundles()) == 0 {
			c.t.Errorf("the next leader has %d of %d records, and the store %d bundles", len(got), len(c.written["t"]), len(c.bundles()))
		}
		pass(2 * bundle.OrphanFactor * bundleLifetime)
		if len(c.bundles()) > 0 {
			c.t.Errorf("the bundles %v remain", c.bundles())
		}
	})
}

func TestBundlesHaveTheirOwnStore(t *testing.T) {
	var own *testStore
	withZones(t, "abc", func(c *zoned) {
		leftover := bundle.ID{CreatedMs: 1}.Name(c.nodes[1].broker.Image().ClusterID(), 1)
		err := c.bucket.Client.Put(c.t.Context(), leftover, []byte("from before the change of the store"))
		if err != nil {
			c.t.Fatal(err)
		}
		c.create("t", storePath)
		c.awaitStore("t")
		c.wantRecords("t")
		if c.requests(simstore.Put) > 1 || len(own.Bucket.Names()) == 0 {
			c.t.Errorf("the cluster's store has %v, and that of the bundles %v", c.bundles(), own.Bucket.Names())
		}
		pass(3 * bundleLifetime)
		if len(c.bundles())+len(own.Bucket.Names()) > 0 {
			c.t.Errorf("the bundles %v and %v remain", c.bundles(), own.Bucket.Names())
		}
	}, func(c *cluster) {
		own = newTestStore()
		c.bundleStore = func(int32) object.Store { return own }
	})
}

func TestFailedDeletionsOfBundlesAreReported(t *testing.T) {
	withZones(t, "abc", func(c *zoned) {
		c.create("t", storePath)
		c.bucket.fail(object.ErrDenied, simstore.Delete)
		c.awaitStore("t")
		pass(2 * bundleLifetime)
		if !c.metrics(1).StorePath.DeletionsFail {
			c.t.Error("the failure is not reported")
		}
		c.disturb(nil)
		pass(2 * bundleLifetime)
		if c.metrics(1).StorePath.DeletionsFail || len(c.bundles()) > 0 {
			c.t.Errorf("the leader has %+v, and the bundles %v remain", c.metrics(1).StorePath, c.bundles())
		}
	})
}

func TestBundlesAreEncrypted(t *testing.T) {
	withZones(t, "abc", func(c *zoned) {
		cl := c.nodes[1].client()
		defer cl.conn.Close()
		cl.awaitKeys()
		c.create("t", storePath)
		c.awaitStore("t")
		if len(c.bundles()) == 0 || len(c.bucket.objectsWith(planted)) > 0 {
			c.t.Errorf("of the bundles %v, %v have plaintext", c.bundles(), c.bucket.objectsWith(planted))
		}
		c.wantRecords("t")
	}, func(c *cluster) { c.giveKeys(1, 2, 3) })
}

func TestDefaultPathAppliesToNewTopics(t *testing.T) {
	withZones(t, "abc", func(c *zoned) {
		cl := c.nodes[1].client()
		defer cl.conn.Close()
		c.create("old")
		if cl.alterBroker("1", zones.PathProperty, zones.PathStore) != kafka.ErrInvalidConfig {
			c.t.Error("one broker has its own default")
		}
		cl.setBroker("", zones.PathProperty, zones.PathStore)
		c.create("new")
		c.create("_schemas")
		c.create("exempt", zones.PathProperty+"=network")
		cl.setBroker("", zones.PathProperty, zones.PathNetwork)
		c.awaitStore("new")
		for topic, want := range map[string]string{"old": "", "new": "store", "_schemas": "", "exempt": "network"} { //det:ok all are checked
			resource := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
			resp := cl.roundTrip(&kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{resource}})
			got := ""
			for _, e := range resp.(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
				if e.Name == zones.PathProperty {
					got = *e.Value
				}
			}
			if got != want {
				c.t.Errorf("topic %s is described with the path %q, want %q", topic, got, want)
			}
		}
	})
}

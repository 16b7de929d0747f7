package objectstore

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/zones"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the scenarios in which replication uses the object store.

const (
	bundleLifetime = 2 * time.Second
	// bundlesGoneWithin is how long a bundle may exist while the store works.
	bundlesGoneWithin = 3 * bundleLifetime
	// bundlesApart is the shortest time between two of a broker's uploads, if its bundles are not full.
	bundlesApart = 240 * time.Millisecond
	// outageWaitMax is the longest wait for an acknowledgement that the store may cause.
	outageWaitMax = 3 * time.Second
	// proberPause is the longest time between two appends of the prober, during which nothing waits for the store.
	proberPause = 150 * time.Millisecond
	// storeUsedWithin is the time after an outage within which the followers must use the store again.
	storeUsedWithin = 30 * time.Second
	// savingTime is the time over which the paths of the records are compared.
	savingTime = 2 * time.Second
	// pathChangesWithin is the time after which a new path applies, and the last bundle's upload has ended.
	pathChangesWithin = 2 * time.Second
)

func isBundle(name string) bool { return strings.Contains(name, "/bundles/") }

// AddRacks puts the nodes into the given number of racks, and shortens the lifetime of their bundles.
func AddRacks(g *harness.Generator, racks int) {
	for i := range g.Nodes {
		g.Nodes[i].Own = append(g.Nodes[i].Own, config.Property{Name: "broker.rack", Value: draws.Rack(i % racks)})
	}
	g.Tune(func(set *world.Settings) { set.Tuning.BundleLifetime = bundleLifetime })
}

// bulky draws a producer whose batches are large enough for the store.
func bulky(draw *rand.Rand, topics []*actor.Topic) workload.Producer {
	p := draws.IdempotentProducer(draw, topics)
	p.ValueBytes = 1024
	return p
}

// ChangeZones changes one of a topic's properties. The change may be rejected, or have an unknown outcome.
func ChangeZones(s *harness.Stage, operator *operations.Operator, topic, racks int) {
	change := s.TopicChange(topic, zones.PathProperty, draws.OneOf(s.Rand, zones.PathStore, zones.PathStore, zones.PathNetwork))
	if s.Rand.IntN(2) == 0 {
		change = s.TopicChange(topic, zones.LeaderRacksProperty, draws.OneOf(s.Rand, "", draws.Rack(s.Rand.IntN(racks)), draws.Rack(0)+","+draws.Rack(1)))
	}
	_ = operator.Apply(change) // every value is safe
}

// company is what other producers write beside the one with large batches.
type company int

const (
	noBatches company = iota
	tinyBatches
	anyBatches
)

// bundleStore is a store that only replication uses.
type bundleStore struct {
	world.Store
	company company
	loses   atomic.Bool

	mu      sync.Mutex
	written []string
	// fallen lists the pairs of a follower and a leader that have fallen back.
	fallen  []string
	used    bool
	corrupt string // the first event about invalid records
}

func addBundleStore(g *harness.Generator, racks int) *bundleStore {
	b := &bundleStore{}
	b.Written = func(_ *world.Node, name string, _ []byte) {
		if !isBundle(name) {
			return
		}
		if b.loses.Load() {
			b.Bucket.Lose(name)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		b.written = append(b.written, name)
	}
	for i := range g.Nodes {
		g.Nodes[i].Store = b.Open
	}
	for i := range g.Topics {
		g.Topics[i].Configs = map[string]string{zones.PathProperty: zones.PathStore}
	}
	AddRacks(g, racks)
	return b
}

// disrupt injects one fault for a few seconds. It returns false if the run has ended.
func (b *bundleStore) disrupt(s *harness.Stage, normal world.StoreFaults) bool {
	defer b.SetFaults(normal)
	defer b.loses.Store(false)
	f := normal
	switch s.Rand.IntN(5) {
	case 0:
		f.Errors = draws.OneOf(s.Rand, 20, 100)
	case 1:
		f.Hangs = draws.OneOf(s.Rand, 20, 100)
	case 2:
		f.Corrupt = draws.OneOf(s.Rand, 20, 100)
	case 3:
		f.Delay = draws.OneOf(s.Rand, 600*time.Millisecond, 2*time.Second)
	default:
		b.loses.Store(true)
	}
	if s.Rand.IntN(3) == 0 {
		f.Host = draws.OneOf(s.Rand, s.World.Nodes()...).Host
	}
	s.World.Trace("inject", fmt.Sprintf("store: %+v, loses bundles: %t", f, b.loses.Load()))
	b.SetFaults(f)
	return s.World.Sleep(s.Between(500*time.Millisecond, 6*time.Second), s.Stop)
}

func StorePath() harness.Scenario {
	return harness.Scenario{
		Name: "store-path", Weight: 2,
		About: "topics replicate through an object store that is slow, fails, loses and corrupts objects, and change their path and leader racks while nodes fail",
		Plan: harness.Preset(func(g *harness.Generator) {
			g.Topics = draws.ReplicatedTopics(g.Rand, 2, 3, draws.OneOf(g.Rand, 2, 2, 1))
			racks := draws.OneOf(g.Rand, 2, 3, 3)
			store := addBundleStore(g, racks)
			g.FewFaults("net-resets", "kill")
			g.Set("leader.imbalance.check.interval.seconds", draws.OneOf(g.Rand, 1, 300))
			g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
				return []actor.Actor{bulky(draw, topics), draws.PlainProducer(draw, topics), draws.Consumer(draw, topics), draws.SessionConsumer(draw, topics)}
			})
			g.AddScript("store", func(s *harness.Stage) {
				defer store.SetFaults(world.StoreFaults{})
				normal := world.StoreFaults{Delay: draws.OneOf(s.Rand, 0, 20*time.Millisecond, 100*time.Millisecond)}
				store.SetFaults(normal)
				for s.Next(s.Between(2*time.Second, 8*time.Second)) {
					store.disrupt(s, normal)
				}
			})
			g.AddScript("switches", func(s *harness.Stage) {
				operator := operations.NewOperator(s.Env("switches"), draws.ClientTimeout)
				defer operator.Close()
				for s.Next(s.Between(500*time.Millisecond, 3*time.Second)) {
					ChangeZones(s, operator, s.Rand.IntN(len(s.Topics)), racks)
				}
			})
		}),
	}
}

func StoreOutage() harness.Scenario {
	return harness.Scenario{
		Name: "store-outage", Strikes: harness.FirstFaultBy,
		About: "only the object store of replication fails: appends continue, no leader or ISR changes, the store is used again, and no bundle remains",
		Plan: func(d *harness.Draw) harness.Plan {
			g := &harness.Generator{Draw: d, Plan: harness.CalmCluster(d, nil)}
			g.Topics = g.Topics[:1]
			store := addBundleStore(g, 3)
			store.company = draws.OneOf(d.Rand, noBatches, tinyBatches, anyBatches)
			g.Emitted = store.observe
			g.Tune(func(set *world.Settings) { // a follower without a window has no streams, and never uses the store
				set.Properties = slices.DeleteFunc(set.Properties, func(p config.Property) bool {
					return p.Name == "moldau.replica.stream.window.bytes" && p.Value == "0"
				})
			})
			g.Set("leader.imbalance.check.interval.seconds", 1)
			g.Clients = func(topics []*actor.Topic) []actor.Actor {
				steady := draws.Prober(topics...) // it sends nothing after a batch that waits
				steady.ValueBytes = 8192
				steady.Timeout = 2 * outageWaitMax
				clients := []actor.Actor{steady, draws.Consumer(d.Rand, topics)}
				switch store.company {
				case tinyBatches:
					tiny := draws.Prober(topics...)
					tiny.Timeout = steady.Timeout
					clients = append(clients, tiny)
				case anyBatches:
					clients = append(clients, bulky(d.Rand, topics), draws.PlainProducer(d.Rand, topics))
				}
				return clients
			}
			g.Script = store.outages
			return g.Plan
		},
	}
}

func (b *bundleStore) observe(n *world.Node, e event.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e.Kind() {
	case "store-path-fallback":
		b.fallen = append(b.fallen, fmt.Sprint(n.Host, " ", e.Attrs()[0]))
	case "store-path-used":
		b.used = true
		b.fallen = slices.DeleteFunc(b.fallen, func(pair string) bool { return pair == fmt.Sprint(n.Host, " ", e.Attrs()[0]) })
	case "corrupt-answer", "fetch-answer-refused":
		b.corrupt = fmt.Sprint(n.Host, " ", e.Attrs())
	}
}

// state returns the bundles so far, whether all followers use the store, and any event about invalid records.
func (b *bundleStore) state() (written []string, inUse bool, corrupt string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.written), b.used && len(b.fallen) == 0, b.corrupt
}

// outages alternates between faults of the store and its recovery, and checks the guarantees of both.
func (b *bundleStore) outages(s *harness.Stage) {
	defer b.SetFaults(world.StoreFaults{})
	operator := operations.NewOperator(s.Env("operator"), draws.ClientTimeout)
	defer operator.Close()
	normal := world.StoreFaults{Delay: 100 * time.Millisecond}
	b.SetFaults(normal)
	pinLeader(s, operator)
	before := onlyPartition(s)
	if b.company == tinyBatches {
		expectSaving(s)
	}
	for running := true; running; {
		s.Available(s.Topics[0], 0, "only the store failed", outageWaitMax+proberPause)
		running = b.disrupt(s, normal)
		earlier, _, _ := b.state()
		running = running && s.World.Sleep(bundlesGoneWithin, s.Stop)
		left := slices.DeleteFunc(b.Bucket.Names(), func(name string) bool { return !slices.Contains(earlier, name) })
		if running && len(left) > 0 {
			violation(s, "bundle-remains", "%s exists %v after the store has returned", left[0], bundlesGoneWithin)
		}
		if running && !b.awaitUse(s) {
			violation(s, "store-unused", "a follower does not use the store %v after its return", storeUsedWithin)
		}
		if running && s.Rand.IntN(2) == 0 {
			b.visitNetwork(s, operator)
		}
	}
	written, _, corrupt := b.state()
	if onlyPartition(s).PartitionEpoch != before.PartitionEpoch {
		violation(s, "store-changes-partition", "the partition has changed from %+v to %+v", before, onlyPartition(s))
	}
	if corrupt != "" {
		violation(s, "invalid-response", "a follower has applied corrupt or reordered records: %s", corrupt)
	}
	if closestBundles(written) < bundlesApart {
		violation(s, "too-many-bundles", "a broker started three bundles within %v", closestBundles(written))
	}
}

// awaitUse returns false if the followers do not return to the store in time.
func (b *bundleStore) awaitUse(s *harness.Stage) bool {
	const pause = 250 * time.Millisecond
	for waited := bundlesGoneWithin; waited <= storeUsedWithin; waited += pause {
		_, inUse, _ := b.state()
		if inUse || !s.World.Sleep(pause, s.Stop) {
			return true
		}
	}
	return false
}

func violation(s *harness.Stage, anomaly, format string, args ...any) {
	s.World.Event(history.Event{Kind: history.EventFalseBelief, Node: history.Unknown, Name: anomaly + ": " + fmt.Sprintf(format, args...)})
}

func onlyPartition(s *harness.Stage) *metaimage.Partition {
	return s.Image().Topic(s.Topics[0].ID).Partition(0)
}

// pinLeader makes the topic prefer a rack, and expects its leader there.
func pinLeader(s *harness.Stage, operator *operations.Operator) {
	rack := draws.Rack(s.Rand.IntN(len(s.World.Nodes())))
	s.Retry(func() error { return operator.Apply(s.TopicChange(0, zones.LeaderRacksProperty, rack)) })
	if !s.World.Sleep(harness.ApartFirst, s.Stop) {
		return
	}
	leader := s.Image().Broker(onlyPartition(s).Leader)
	if leader == nil || *leader.Rack != rack {
		violation(s, "leader-outside-racks", "the leader of %+v is not in %s", onlyPartition(s), rack)
	}
}

// expectSaving expects that tiny batches do not take the large ones with them to the network.
func expectSaving(s *harness.Stage) {
	sent := func() (network, store uint64) {
		for _, n := range s.World.Nodes() {
			byNetwork, byStore := n.CrossRackBytes()
			network += byNetwork
			store += byStore
		}
		return network, store
	}
	networkBefore, storeBefore := sent()
	running := s.World.Sleep(savingTime, s.Stop)
	network, store := sent()
	if running && 4*(network-networkBefore) > store-storeBefore {
		violation(s, "no-saving", "%d bytes have used the network, and %d the working store", network-networkBefore, store-storeBefore)
	}
}

// visitNetwork switches the topic to the network for a while, and expects no bundles then.
func (b *bundleStore) visitNetwork(s *harness.Stage, operator *operations.Operator) {
	setPath := func(value string) {
		s.Retry(func() error { return operator.Apply(s.TopicChange(0, zones.PathProperty, value)) })
	}
	setPath(zones.PathNetwork)
	defer setPath(zones.PathStore)
	s.World.Sleep(pathChangesWithin, s.Stop)
	earlier, _, _ := b.state()
	running := s.World.Sleep(time.Second, s.Stop)
	later, _, _ := b.state()
	if running && len(later) > len(earlier) {
		violation(s, "path-ignored", "%s was uploaded for a topic that uses the network", later[len(earlier)])
	}
}

// closestBundles returns the shortest time between the starts of a broker's bundle and its next but one. The
// uploads of the first two lie in that time.
func closestBundles(names []string) time.Duration {
	starts := map[string][]int64{}
	for _, name := range names {
		broker, file := path.Split(name)
		var ms int64
		_, _ = fmt.Sscanf(file, "%d", &ms) // another format yields equal times
		starts[broker] = append(starts[broker], ms)
	}
	closest := time.Hour
	for _, times := range starts {
		slices.Sort(times)
		for i := 2; i < len(times); i++ {
			closest = min(closest, time.Duration(times[i]-times[i-2])*time.Millisecond)
		}
	}
	return closest
}

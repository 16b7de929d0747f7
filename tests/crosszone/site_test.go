package crosszone

import (
	"flag"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/s3peer"
)

var (
	figures = flag.Bool("figures", false, "measure replication between zones")
	period  = flag.Duration("period", 20*time.Second, "the duration of each measurement and of each fault")
)

// siteTimeout ends a wait that would hang.
const siteTimeout = 5 * time.Minute

// rack has one node, and an address for the clients in that rack.
type rack struct {
	name            string
	broker, clients *hosts.Host
}

// site is a cluster of three racks with a store.
type site struct {
	t       *testing.T
	racks   []rack
	store   *store
	cluster *node.Cluster
	admin   *kgo.Client
	links   []link
}

// link counts the bytes in one direction between a broker and another broker or the clients of a rack.
type link struct {
	kind  linkKind
	bytes func() int64
}

type linkKind int

const (
	betweenBrokers linkKind = iota
	clientsInOtherRack
	clientsInSameRack
	linkKinds
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run calls body with a new site.
func run(t *testing.T, body func(*site)) {
	if !*figures {
		t.Skip("run make cross-zone")
	}
	hosts.Run(t, func(network *hosts.Network) {
		// One disk for three brokers and the store would be the bottleneck.
		network.Clients.Run("mount", "--no-mtab", "-t", "tmpfs", "data", os.TempDir())
		s3peer.Setenv(t)
		s := &site{t: t, store: startStore(t, network.Clients.Address())}
		var members []node.Member
		for id := int32(1); id <= node.Nodes; id++ {
			r := rack{name: node.Rack(id), broker: network.AddHost(), clients: network.AddClientAddress()}
			s.racks = append(s.racks, r)
			members = append(members, node.Member{Host: r.broker})
		}
		s.countLinks(network)
		s.startCluster(members)
		body(s)
		must(t, s.cluster.Fallen())
	})
}

func (s *site) countLinks(network *hosts.Network) {
	for _, a := range s.racks {
		for _, b := range s.racks {
			kind := clientsInSameRack
			if a != b {
				kind = clientsInOtherRack
				s.links = append(s.links, link{betweenBrokers, network.Count(a.broker, b.broker)})
			}
			s.links = append(s.links, link{kind, network.Count(a.broker, b.clients)}, link{kind, network.Count(b.clients, a.broker)})
		}
	}
}

func (s *site) startCluster(members []node.Member) {
	s.cluster = node.NewOnHosts(s.t, members, node.SetFlags(
		"moldau.store.url="+s.store.url,
		"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
		"log.segment.delete.delay.ms=0",
	)...)
	for i, r := range s.racks {
		s.cluster.Set(int32(i+1), node.SetFlags("broker.rack="+r.name)...)
	}
	must(s.t, s.cluster.Restart(1, 2, 3))
	s.admin = s.newClient(s.racks[0])
}

// newClient returns a client in a rack.
func (s *site) newClient(r rack, options ...kgo.Opt) *kgo.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(r.clients.Address())}}
	common := []kgo.Opt{kgo.SeedBrokers(s.cluster.Kafka()...), kgo.Rack(r.name), kgo.Dialer(dialer.DialContext)}
	client, err := kgo.NewClient(append(common, options...)...)
	must(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// createTopic creates a topic with properties of the form name=value. The returned function deletes it.
func (s *site) createTopic(name string, partitions int32, properties ...string) (remove func()) {
	configs := map[string]*string{}
	for _, property := range properties {
		key, value, _ := strings.Cut(property, "=")
		configs[key] = &value
	}
	admin := kadm.NewClient(s.admin)
	// The cluster records its store shortly after the start, and rejects the store path until then.
	wait.For(s.t, siteTimeout, func() error {
		_, err := admin.CreateTopic(s.t.Context(), partitions, node.Nodes, configs, name)
		return err
	})
	wait.For(s.t, siteTimeout, func() error {
		problem, err := node.Whole(s.t.Context(), s.admin, name)
		return wait.Expect(err == nil && problem == "", "%s %v", problem, err)
	})
	return func() {
		_, err := admin.DeleteTopic(s.t.Context(), name)
		must(s.t, err)
	}
}

// reading holds the counters of a site at one time.
type reading struct {
	at    time.Time
	bytes [linkKinds]int64
	nodes []node.Metrics
}

func (s *site) read() reading {
	r := reading{at: time.Now()}
	for _, id := range s.cluster.Up() {
		r.nodes = append(r.nodes, s.scrape(id))
	}
	for _, l := range s.links {
		r.bytes[l.kind] += l.bytes()
	}
	return r
}

func (s *site) scrape(id int32) node.Metrics { return node.Scrape(s.t, s.cluster.Node(id).HTTP) }

// interval is the time between two readings.
type interval struct{ first, last reading }

// measure lets one period pass.
func (s *site) measure() interval {
	first := s.read()
	time.Sleep(*period) // the duration of the measurement
	return interval{first, s.read()}
}

func (i interval) seconds() float64 { return i.last.at.Sub(i.first.at).Seconds() }

// megabytes returns the rate of one kind of link in MB/s.
func (i interval) megabytes(kind linkKind) float64 {
	return float64(i.last.bytes[kind]-i.first.bytes[kind]) / 1e6 / i.seconds()
}

// rates returns the growth per second of a counter, summed over the nodes and for the busiest node.
func (i interval) rates(metric string, labels ...string) (sum, highest float64) {
	for n := range i.last.nodes {
		rate := (i.last.nodes[n].Sum(metric, labels...) - i.first.nodes[n].Sum(metric, labels...)) / i.seconds()
		sum += rate
		highest = max(highest, rate)
	}
	return sum, highest
}

// highest returns the highest value of a gauge among the nodes.
func (r reading) highest(metric string) float64 {
	var values []float64
	for _, metrics := range r.nodes {
		values = append(values, metrics.Sum(metric))
	}
	return slices.Max(values)
}

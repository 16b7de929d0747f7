package draws

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/world"
)

// Shape is the layout of a cluster. Node IDs start at 1, and the first nodes are the voters.
type Shape struct {
	Nodes, Voters int
	Dedicated     bool // the voters are not brokers
	Groups        int  // maximum replication factor of the offsets topic; 0 means 3
}

// ThreeNodes is a cluster of three nodes, each a broker and a voter.
var ThreeNodes = Shape{Nodes: 3, Voters: 3}

// NodeConfigs draws the nodes of a cluster. Nodes that are not voters bootstrap from the voters.
func (s Shape) NodeConfigs(draw *rand.Rand) (nodes []world.NodeConfig) {
	var voters, addresses []string
	for id := 1; id <= s.Voters; id++ {
		voters = append(voters, fmt.Sprintf("%d@n%d:%d", id, id, world.ControllerPort))
		addresses = append(addresses, fmt.Sprintf("n%d:%d", id, world.ControllerPort))
	}
	brokers := s.Nodes
	if s.Dedicated {
		brokers -= s.Voters
	}
	groups := fmt.Sprint(min(cmp.Or(s.Groups, 3), brokers))
	for id := 1; id <= s.Nodes; id++ {
		own := []config.Property{
			{Name: "offsets.topic.replication.factor", Value: groups},
			{Name: "group.initial.rebalance.delay.ms", Value: "500"},
		}
		var roles world.Roles
		switch {
		case id > s.Voters:
			roles = world.BrokerOnly
			own = append(own, config.Property{Name: "controller.quorum.bootstrap.servers", Value: strings.Join(addresses, ",")})
		case s.Dedicated:
			roles = world.ControllerOnly
			fallthrough
		default:
			own = append(own, config.Property{Name: "controller.quorum.voters", Value: strings.Join(voters, ",")})
		}
		nodes = append(nodes, world.NodeConfig{ID: int32(id), Own: own, Roles: roles, Settings: ClusterSettings(draw)})
	}
	return nodes
}

// ClusterSettings is like Settings, but fixes the settings that all nodes must share. It often
// makes lagging nodes catch up from snapshots.
func ClusterSettings(draw *rand.Rand) world.Settings {
	set := Settings(draw)
	set.Properties = slices.DeleteFunc(set.Properties, func(p config.Property) bool { return p.Name == "offsets.topic.num.partitions" })
	set.Properties = append(set.Properties, config.Property{Name: "offsets.topic.num.partitions", Value: "1"})
	set.Tuning.MetadataTrailingLen, set.Tuning.MetadataTrailingBytes = OneOf(draw, -1, 5, 0), OneOf[int64](draw, -1, 1000, 0)
	return set
}

// LAN draws the delay and jitter of a local network.
func LAN(draw *rand.Rand) Net {
	return Net{Delay: time.Duration(draw.IntN(1000)) * time.Microsecond, Jitter: time.Duration(1+draw.IntN(1000)) * time.Microsecond}
}

// OneNode returns a single node with random settings.
func OneNode(draw *rand.Rand) []world.NodeConfig {
	return []world.NodeConfig{{ID: 1, Settings: Settings(draw)}}
}

// AnyNet draws the delay and jitter of a healthy network.
func AnyNet(draw *rand.Rand) Net {
	return Net{Delay: time.Duration(draw.IntN(2000)) * time.Microsecond, Jitter: time.Duration(1+draw.IntN(3000)) * time.Microsecond}
}

// Cleaning makes the nodes compact small segments continuously. Larger segments roll early when
// most of their records are obsolete.
func Cleaning(draw *rand.Rand, nodes []world.NodeConfig) {
	size, backoff := OneOf[int64](draw, 2<<10, 8<<10), OneOf(draw, "50", "400")
	for i := range nodes {
		nodes[i].Settings.Tuning.SegmentBytesMax = size
		if size > 2<<10 {
			nodes[i].Settings.Tuning.DeadBytesMin = 200
		}
		nodes[i].Own = append(nodes[i].Own, config.Property{Name: "log.cleaner.backoff.ms", Value: backoff})
	}
}

// GroupNode returns a node with a short initial rebalance delay.
func GroupNode(draw *rand.Rand) []world.NodeConfig {
	nodes := OneNode(draw)
	nodes[0].Settings.Properties = append(nodes[0].Settings.Properties,
		config.Property{Name: "group.initial.rebalance.delay.ms", Value: OneOf(draw, "0", "500", "3000")})
	return nodes
}

// Net describes the links between hosts in the absence of faults.
type Net = simnet.Link

// FourNodes has four brokers and one dedicated controller, which can elect the fourth broker while three
// are down.
var FourNodes = Shape{Nodes: 5, Voters: 1, Dedicated: true}

// TwoNodes has two brokers and one dedicated controller, so a returning broker takes over when the other
// broker fails.
var TwoNodes = Shape{Nodes: 3, Voters: 1, Dedicated: true}

// RetentionCheck is the property that sets how often brokers apply retention.
const RetentionCheck = "log.retention.check.interval.ms"

func HasProperty(list []config.Property, name string) bool {
	return slices.ContainsFunc(list, func(p config.Property) bool { return p.Name == name })
}

// AddMissing adds the properties that a node does not have yet.
func AddMissing(n *world.NodeConfig, properties ...config.Property) {
	n.Own = slices.Concat(n.Own, slices.DeleteFunc(properties, func(p config.Property) bool { return HasProperty(n.Own, p.Name) }))
}

// WithSpareNode has one broker more than a partition has replicas.
var WithSpareNode = Shape{Nodes: 4, Voters: 3}

// Coordinated gives the coordinator topics few partitions, so each coordinator is busy. It
// sometimes lowers the maximum producer epoch, so epochs are exhausted. It returns a function that
// draws compatible settings for restarts.
func Coordinated(draw *rand.Rand, nodes []world.NodeConfig) func(*rand.Rand) world.Settings {
	partitions, last := fmt.Sprint(1+draw.IntN(2)), OneOf[int16](draw, 0, 3, 10)
	for i := range nodes {
		nodes[i].Settings.Tuning.ProducerEpochLast = last
		nodes[i].Own = append(nodes[i].Own,
			config.Property{Name: "transaction.state.log.num.partitions", Value: partitions},
			config.Property{Name: "transaction.state.log.replication.factor", Value: "3"},
			config.Property{Name: "transaction.state.log.min.isr", Value: "2"},
		)
	}
	return func(draw *rand.Rand) world.Settings {
		set := ClusterSettings(draw)
		set.Tuning.ProducerEpochLast = last
		return set
	}
}

// Racked assigns the nodes to racks and enables fetching from the closest replica.
func Racked(nodes []world.NodeConfig, racks int) {
	for i := range nodes {
		nodes[i].Own = append(nodes[i].Own,
			config.Property{Name: "broker.rack", Value: Rack(i % racks)}, config.Property{Name: "replica.selector.class", Value: config.RackAwareSelector})
	}
}

func Rack(i int) string { return fmt.Sprint("rack", i) }

// FiveNodes has five brokers, of which the first three are voters.
var FiveNodes = Shape{Nodes: 5, Voters: 3}

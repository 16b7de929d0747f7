package admin

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cluster describes a cluster.
type Cluster struct {
	ClusterID  string   `json:"clusterId"`
	Controller int32    `json:"controllerId"` // the active controller, or -1 if it is unknown
	Brokers    []Broker `json:"brokers"`
	// MetadataVersion is the finalized level of Kafka's metadata.version feature.
	// Level is the Moldau feature level that all nodes support. Each is nil if
	// the cluster does not report it.
	MetadataVersion *int16          `json:"metadataVersion"`
	Level           *int16          `json:"level"`
	Partitions      PartitionCounts `json:"partitions"`
	Quorum          *Quorum         `json:"quorum"`
	Services        []Service       `json:"services"`
	QuorumErr       error           `json:"-"` // the reason why Quorum is nil
	// PendingLevel is the level that the responding broker supports, if it is not finalized.
	PendingLevel int16 `json:"pendingLevel,omitempty"`
}

// Broker describes a registered broker.
type Broker struct {
	ID         int32   `json:"id"`
	Host       string  `json:"host"`
	Port       int32   `json:"port"`
	Rack       *string `json:"rack"`
	Fenced     bool    `json:"fenced"`
	Controller bool    `json:"isController"` // the node is the active controller
	// Version is the release of Moldau, or empty if it is unknown. See ClusterOptions.
	Version string `json:"version,omitempty"`
	// Exposed lists the listeners that other hosts can use without
	// authentication. See ClusterOptions.
	Exposed []string `json:"exposedListeners,omitempty"`
}

// PartitionCounts counts the partitions of all topics, including internal topics.
type PartitionCounts struct {
	Topics          int `json:"topics"`
	All             int `json:"all"`
	UnderReplicated int `json:"underReplicated"` // the ISR is smaller than the replica set
	WithoutLeader   int `json:"withoutLeader"`
}

// ClusterOptions controls DescribeCluster.
type ClusterOptions struct {
	// Exposed computes Broker.Exposed from the configs of a broker. If it is
	// nil, the configs are not requested. Brokers that are fenced, or whose
	// configs the caller may not describe, have no exposed listeners.
	Exposed func(config func(name string) string) []string
	// Versions requests Broker.Version.
	Versions bool
}

// DescribeCluster returns the brokers, the metadata quorum, partition counts and
// the running services. It succeeds even if the quorum is unavailable, or if a broker other than
// the seed does not respond.
func (c *Client) DescribeCluster(ctx context.Context, opts ClusterOptions) (*Cluster, error) {
	resp, err := c.describeBrokers(ctx)
	if err != nil {
		return nil, err
	}
	cluster := &Cluster{ClusterID: resp.ClusterID, Controller: -1, Brokers: make([]Broker, len(resp.Brokers))}
	levels, _ := c.Levels(ctx) // the levels are optional
	cluster.MetadataVersion, cluster.Level = levels.MetadataVersion, levels.Level
	if !levels.Allows(levels.Supported) {
		cluster.PendingLevel = levels.Supported
	}
	cluster.Partitions, err = c.countPartitions(ctx)
	if err != nil {
		return nil, err
	}
	// The remaining requests depend on other nodes. They run concurrently, and each has its own deadline.
	var optional sync.WaitGroup
	for i, b := range resp.Brokers {
		cluster.Brokers[i] = Broker{ID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack, Fenced: b.IsFenced}
		if opts.Exposed != nil && !b.IsFenced {
			optional.Go(func() { cluster.Brokers[i].Exposed = c.exposed(ctx, b.NodeID, opts) })
		}
	}
	optional.Go(func() { cluster.Services = c.listServices(ctx) })
	cluster.Quorum, cluster.QuorumErr = c.DescribeQuorum(ctx)
	var versions map[int32]string
	if opts.Versions && cluster.Level != nil && !errors.Is(cluster.QuorumErr, ErrQuorumDenied) { // the same permission
		var live []int32
		for _, b := range resp.Brokers {
			if !b.IsFenced {
				live = append(live, b.NodeID)
			}
		}
		versions = c.Versions(ctx, live)
	}
	optional.Wait()
	if cluster.Quorum != nil {
		cluster.Controller = cluster.Quorum.LeaderID
	}
	for i := range cluster.Brokers {
		cluster.Brokers[i].Version = versions[cluster.Brokers[i].ID]
		cluster.Brokers[i].Controller = cluster.Brokers[i].ID == cluster.Controller
	}
	return cluster, nil
}

// exposed returns Broker.Exposed, or nil if the broker does not respond in time.
func (c *Client) exposed(ctx context.Context, id int32, opts ClusterOptions) []string {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	configs, err := c.brokerConfigs(ctx, id)
	if err != nil {
		return nil
	}
	return opts.Exposed(func(name string) string { return configs[name] })
}

// describeBrokers sends a DescribeCluster request that includes fenced brokers.
func (c *Client) describeBrokers(ctx context.Context) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, c.seed)
	if err != nil {
		return nil, RequestError(err, "")
	}
	return resp, codeError(resp.ErrorCode, resp.ErrorMessage)
}

func (c *Client) countPartitions(ctx context.Context) (counts PartitionCounts, err error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.seed)
	if err != nil {
		return counts, RequestError(err, "")
	}
	for _, t := range resp.Topics {
		counts.Topics++
		for _, p := range t.Partitions {
			counts.All++
			if len(p.ISR) < len(p.Replicas) {
				counts.UnderReplicated++
			}
			if p.Leader < 0 {
				counts.WithoutLeader++
			}
		}
	}
	return counts, nil
}

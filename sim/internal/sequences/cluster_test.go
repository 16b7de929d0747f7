package sequences

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/memnet"
)

// The backup policy of the voters.
const (
	backupInterval = 5 * time.Second
	retention      = 12 * time.Second
	verifyInterval = 3 * time.Second
)

var backedUp = []string{
	"moldau.backup.enable=true", fmt.Sprint("moldau.backup.interval.ms=", backupInterval.Milliseconds()), fmt.Sprint("moldau.backup.retention.ms=", retention.Milliseconds()),
}

type node struct {
	id         int32
	disk       *memfs.FS
	properties []string
	process    *process // nil while the node is down
	cable      *cable
}

// cluster is the running cluster. A restore replaces it.
type cluster struct {
	network *memnet.Network
	voters  []int32
	nodes   map[int32]*node
	store   *store
	client  *client
	// transaction is the producer with an open transaction, or nil.
	transaction *producer
	// deleted lists the names of the topics that can be shredded.
	deleted []string
}

// found starts a new cluster with a new store. restore may be nil.
func (r *run) found(voters int32, key *masterKey, first state, restore *broker.Restore) {
	r.cluster = cluster{network: memnet.New(sysclock.New()), nodes: map[int32]*node{}}
	r.useNewStore(key, first)
	for id := range voters {
		r.voters = append(r.voters, id+1)
		r.nodes[id+1] = &node{id: id + 1, disk: memfs.New(), properties: backedUp}
	}
	for _, n := range r.all() {
		cfg := r.configOf(n)
		cfg.Restore = restore
		r.launch(n, cfg)
	}
	r.settle()
}

func (r *run) useNewStore(key *masterKey, first state) {
	r.store = newStore(key, first)
	r.stores = append(r.stores, r.store)
}

func (c *cluster) all() (nodes []*node) {
	for _, id := range slices.Sorted(maps.Keys(c.nodes)) {
		nodes = append(nodes, c.nodes[id])
	}
	return nodes
}

func (c *cluster) running() []*node {
	return slices.DeleteFunc(c.all(), func(n *node) bool { return n.process == nil })
}

// configOf returns the configuration for a node's next process.
func (r *run) configOf(n *node, more ...string) broker.Config {
	var voters []string
	for _, id := range r.voters {
		voters = append(voters, fmt.Sprintf("%d@n%d:9093", id, id))
	}
	common := []string{"controller.quorum.voters=" + strings.Join(voters, ","), fmt.Sprint("moldau.backup.verify.interval.ms=", verifyInterval.Milliseconds())}
	n.cable = &cable{Network: r.network}
	cfg, err := nodeConfig(n.id, n.disk, sink{&r.journal, fmt.Sprint("node ", n.id), n.cable}, slices.Concat(common, n.properties, more)...)
	r.must("load the properties", err)
	cfg.Network, cfg.Store, cfg.MasterKey = n.cable, r.store.client(n.cable), r.store.key.orNone()
	return cfg
}

func (r *run) launch(n *node, cfg broker.Config) {
	var err error
	n.process, err = launch(&r.processes, cfg)
	r.must("create a node", err)
}

func (r *run) start(nodes []*node, more ...string) {
	for _, n := range nodes {
		r.launch(n, r.configOf(n, more...))
	}
}

// stop shuts nodes down cleanly.
func (r *run) stop(nodes ...*node) {
	for _, n := range nodes {
		n.process.cancel()
	}
	for _, n := range nodes {
		<-n.process.done
		r.must(fmt.Sprint("stop node ", n.id), n.process.err)
		n.process = nil
	}
}

// kill ends processes without a shutdown. They finish in the background, on their former disks.
func (r *run) kill(powerLoss bool, nodes ...*node) {
	for _, n := range nodes {
		n.cable.unplug()
	}
	for _, n := range nodes {
		if powerLoss {
			n.disk = n.disk.CrashClone(r.fork())
		} else {
			n.disk = n.disk.Clone()
		}
		n.process.cancel()
		n.process = nil
	}
}

func (c *cluster) disconnect() {
	if c.client != nil {
		c.client.Close()
		c.client = nil
	}
}

// reconnect waits until the started nodes are ready, and replaces the client.
func (r *run) reconnect() {
	for _, n := range r.running() {
		r.must(fmt.Sprint("start node ", n.id), n.process.awaitReady())
	}
	r.disconnect()
	r.client = connect(r.ctx, r.network, r.running()[0].id)
}

// settle reconnects, and waits until the running nodes are the brokers and are in sync.
func (r *run) settle() {
	r.reconnect()
	r.awaitReplicas()
}

func (r *run) awaitReplicas() {
	r.eventually("wait for the replicas", func() error {
		m, err := r.client.metadata()
		if err != nil {
			return err
		}
		if len(m.Brokers) != len(r.running()) {
			return fmt.Errorf("the cluster has %d brokers", len(m.Brokers))
		}
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				behind := func(id int32) bool { return r.nodes[id].process != nil && !slices.Contains(p.ISR, id) }
				if p.Leader < 0 || slices.ContainsFunc(p.Replicas, behind) {
					return fmt.Errorf("partition %s-%d has the leader %d and the ISR %v of %v", *t.Topic, p.Partition, p.Leader, p.ISR, p.Replicas)
				}
			}
		}
		return nil
	})
}

// configure sets properties of a topic. Each has the form name=value.
func (r *run) configure(topic string, properties ...string) {
	var changes []kadm.AlterConfig
	for name, value := range configMap(properties) {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: value})
	}
	r.eventually("configure "+topic, func() error {
		results, err := r.client.adm.AlterTopicConfigs(r.ctx, changes, topic)
		if err != nil {
			return err
		}
		return results[0].Err
	})
}

func configMap(properties []string) map[string]*string {
	configs := map[string]*string{}
	for _, pair := range properties {
		name, value, _ := strings.Cut(pair, "=")
		configs[name] = &value
	}
	return configs
}

func (r *run) resumeRetention() {
	r.eventually("resume retention", func() error {
		results, err := r.client.adm.AlterBrokerConfigs(r.ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "moldau.retention.paused"}})
		if err != nil {
			return err
		}
		return results[0].Err
	})
}

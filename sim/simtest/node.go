package simtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/internal/simhook/tune"
)

const (
	controllerID      = 100
	controllerAddress = "controller.invalid:9093"
)

// node is a simulated host. It outlives its processes.
type node struct {
	id         int32
	host       string
	advertised string // the address that clients use
	properties []config.Property
	clock      *simclock.Machine
	disk       *simfs.Disk
	starts     int
	current    atomic.Pointer[process]
}

// process is one run of a node.
type process struct {
	broker *broker.Broker
	fence  *simcore.Fence
	stop   context.CancelFunc
	exited chan struct{}
	err    error // the result of Run; valid after exited is closed
}

// brokerHost returns the name of a broker on the simulated network. The domain is reserved, so a
// client without the cluster's dialer cannot reach a real host.
func brokerHost(id int) string { return fmt.Sprintf("broker-%d.invalid", id) }

// address returns the address of the node's client listener on the simulated network.
func (n *node) address() string { return n.host + ":9092" }

// defaultProperties returns the properties that Config.Properties may override.
func defaultProperties() map[string]string {
	return map[string]string{
		"default.replication.factor": "3",
		// Fewer partitions start faster.
		"offsets.topic.num.partitions":                 "3",
		"transaction.state.log.num.partitions":         "3",
		"share.coordinator.state.topic.num.partitions": "3",
		// A busy test host must not cause faults that no incident asked for. Rare heartbeats also
		// make virtual time cheap.
		"broker.heartbeat.interval.ms": "500",
		"broker.session.timeout.ms":    "4000",
		"moldau.disk.stall.ms":         "600000",
	}
}

// addNodes creates the controller and the brokers, which advertise the given addresses.
func (c *Cluster) addNodes(addresses []string) (err error) {
	c.controller, err = c.newNode(controllerID, "controller.invalid", map[string]string{
		"process.roles": "controller",
		"listeners":     "CONTROLLER://" + controllerAddress,
	})
	if err != nil {
		return err
	}
	for i, address := range addresses {
		host := brokerHost(i + 1)
		n, err := c.newNode(int32(i+1), host, map[string]string{
			"process.roles":                  "broker",
			"broker.rack":                    "zone-" + strconv.Itoa(i+1),
			"listeners":                      fmt.Sprintf("PLAINTEXT://%s:9092,REPLICATION://%[1]s:9094", host),
			"advertised.listeners":           fmt.Sprintf("PLAINTEXT://%s,REPLICATION://%s:9094", address, host),
			"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,REPLICATION:PLAINTEXT,CONTROLLER:PLAINTEXT",
			"inter.broker.listener.name":     "REPLICATION",
		})
		if err != nil {
			return err
		}
		n.advertised = address
		c.brokers = append(c.brokers, n)
	}
	return nil
}

// newNode returns a node with the given fixed properties, without starting it.
func (c *Cluster) newNode(id int32, host string, fixed map[string]string) (*node, error) {
	fixed["node.id"] = strconv.Itoa(int(id))
	fixed["log.dirs"] = "data"
	fixed["controller.quorum.voters"] = fmt.Sprintf("%d@%s", controllerID, controllerAddress)
	all := defaultProperties()
	maps.Copy(all, fixed)
	for _, name := range slices.Sorted(maps.Keys(c.cfg.Properties)) {
		if _, ok := fixed[name]; ok || strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl.") {
			return nil, fmt.Errorf("property %s cannot be set in a simulated cluster", name)
		}
		all[name] = c.cfg.Properties[name]
		// Clients would wait indefinitely for such a topic. The node rejects a value that is not a number.
		replicas, _ := strconv.Atoi(all[name])
		if strings.HasSuffix(name, ".replication.factor") && replicas > brokerCount {
			return nil, fmt.Errorf("%s is %d, but a simulated cluster has %d brokers", name, replicas, brokerCount)
		}
	}
	exempts := all["super.users"] != "" || all["allow.everyone.if.no.acl.found"] != ""
	if all["authorizer.class.name"] != "" && !exempts {
		return nil, errors.New("authorizer.class.name would deny the nodes' own requests: " +
			"also set super.users=User:ANONYMOUS")
	}
	n := &node{id: id, host: host, clock: simclock.New(simcore.ProcessTime{}, nil)}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		n.properties = append(n.properties, config.Property{Name: name, Value: all[name]})
	}
	n.disk = simfs.New(simfs.Config{Node: host, Timebase: simcore.ProcessTime{}, Streams: c.streams.Sub(host), Clock: n.clock.Boot(nil)})
	return n, nil
}

// startNodes starts a process on each node, and waits until all are ready.
func (c *Cluster) startNodes(nodes ...*node) error {
	for _, n := range nodes {
		if err := c.startProcess(n); err != nil {
			return err
		}
	}
	late := time.NewTimer(stepTimeout)
	defer late.Stop()
	for _, n := range nodes {
		p := n.current.Load()
		select {
		case <-p.broker.Ready():
		case <-p.exited:
			return fmt.Errorf("node %d did not start: %w", n.id, p.err)
		case <-late.C:
			return fmt.Errorf("node %d did not start within %v", n.id, stepTimeout)
		case <-c.ctx.Done():
			return errClosed
		}
	}
	return nil
}

func (c *Cluster) startProcess(n *node) error {
	settings, report, err := config.Load(n.properties)
	if err != nil {
		return err
	}
	if len(report.Unknown) > 0 {
		return fmt.Errorf("unknown broker property %s", report.Unknown[0])
	}
	if n.starts++; n.id == 1 && n.starts == 1 {
		for _, name := range report.Ignored {
			c.logf("warning: broker property %s has no effect", name)
		}
	}
	fence := simcore.NewFence(nil)
	b, err := broker.New(broker.Config{
		Settings: settings, FS: n.disk.Mount(fence), Network: c.fabric.Join(n.host, fence), Clock: n.clock.Boot(fence),
		Entropy: simclock.NewEntropy(fence, c.streams.Stream(fmt.Sprintf("entropy/%d/%d", n.id, n.starts))),
		Events:  event.Discard{}, Shards: 1,
		Tuning: tune.Params{JournalBytes: 8 << 20, JournalBlockBytes: 256 << 10}, // the journal is in memory
	})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &process{broker: b, fence: fence, stop: stop, exited: make(chan struct{})}
	n.current.Store(p)
	go func() {
		defer close(p.exited) // a crash may end this goroutine inside Run
		if p.err = b.Run(ctx); p.err != nil && fence.Alive() {
			c.fail(fmt.Errorf("node %d failed: %w", n.id, p.err))
		}
		fence.Crash(simcore.Exit)
	}()
	return nil
}

// crash ends the node's process without a shutdown.
func (n *node) crash(how simcore.Ending) {
	if p := n.current.Load(); p != nil {
		p.fence.Crash(how)
		p.broker.Abandon()
		p.stop()
		<-p.exited
	}
}

// stop ends the node's process with a controlled shutdown.
func (n *node) stop() {
	if p := n.current.Load(); p != nil {
		p.stop()
		<-p.exited
	}
}

// image returns the metadata of a node that is ready.
func (n *node) image() *metaimage.Image { return n.current.Load().broker.Image() }

// awaitHealthy waits until every broker reports that all brokers are available and all
// replicas are in sync.
func (c *Cluster) awaitHealthy() error {
	return c.await("all replicas to be in sync", stepTimeout, func() bool {
		return !slices.ContainsFunc(c.brokers, func(n *node) bool { return !c.reportsHealthy(n) })
	})
}

// reportsHealthy sends a request instead of reading the broker's image, because clients see an
// image only after the broker has opened its replicas.
func (c *Cluster) reportsHealthy(n *node) bool {
	newest := c.controller.image()
	metadata, err := call[*kmsg.MetadataResponse](c, n, 9, kmsg.NewPtrMetadataRequest())
	if err != nil || len(metadata.Brokers) < brokerCount || len(metadata.Topics) != newest.NumTopics() {
		return false
	}
	for _, topic := range metadata.Topics {
		for _, p := range topic.Partitions {
			if p.Leader == metaimage.NoLeader || len(p.ISR) < len(p.Replicas) {
				return false
			}
		}
		if topic.ErrorCode != 0 {
			return false
		}
	}
	for _, topic := range newest.Topics() { // the broker may not know of a recent change yet
		for _, p := range topic.Partitions() {
			if len(p.ISR) < len(p.Replicas) {
				return false
			}
		}
	}
	return true
}

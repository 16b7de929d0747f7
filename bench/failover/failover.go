// Package failover measures how long clients wait when one of three nodes fails. The node is the
// partition leader, the active controller, or both. It is killed, paused, or partitioned from the
// network.
//
// Each round chooses a node, injects the fault, and waits for the measured operation. It then
// restores the cluster, so that all replicas are in sync and each node leads one partition.
// Settings describes the client configuration, which is the client's only contribution to the time.
//
// RunProducers measures the same failures as long-running producers of several libraries see them.
package failover

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Roles of the node that fails.
const (
	Leader     = "leader"     // the partition leader, which is not the active controller
	Controller = "controller" // the active controller, which is not the partition leader
	Both       = "both"       // one process with both roles
)

// Kinds of fault.
const (
	Kill  = "kill"  // SIGKILL: its connections are reset
	Pause = "pause" // SIGSTOP: peers get no notification
	Drop  = "drop"  // the node keeps running, but all its packets are silently dropped
)

// Case is one kind of failure. After a leader is killed, the benchmark waits for the same
// producer's next ack. After other leader failures, it waits for a new producer's first ack. After
// a controller failure, it waits for a new client to create a topic.
//
// New clients are started continuously until one succeeds. A client that contacted the failed node
// before the failover waits for its own timeouts, and that delay is not a property of the cluster.
type Case struct{ What, How string }

// Cases returns all cases.
func Cases() []Case {
	var out []Case
	for _, what := range []string{Leader, Controller, Both} {
		for _, how := range []string{Kill, Pause, Drop} {
			out = append(out, Case{what, how})
		}
	}
	return out
}

// Config configures Run.
type Config struct {
	Cluster *peer.Cluster // three running nodes
	Dropper *peer.Dropper // must have started the nodes; nil skips the Drop cases
	Cases   []Case        // Drop cases require a Dropper
	Rounds  int           // per case
	Emit    func(Round) error
	Keep    string // directory for logs and goroutine dumps of failed or slow rounds
}

// Round is one failure.
type Round struct {
	System string  `json:"system"`
	What   string  `json:"what"`
	How    string  `json:"how"`
	Node   int32   `json:"node"`
	Round  int     `json:"round"`
	Ms     float64 `json:"ms"`
}

const (
	// slowMs is longer than any failover should take. The logs of slower rounds are saved.
	slowMs       = 1000
	topicName    = "failover"
	waitTimeout  = time.Minute           // limit for any wait; not a measurement
	freshEvery   = 25 * time.Millisecond // interval between new clients, and thus the maximum measurement error
	retryBackoff = 10 * time.Millisecond
	// Produce and CreateTopics requests are retried after produceTimeout plus requestTimeout. Other
	// requests are retried after requestTimeout.
	produceTimeout = 100 * time.Millisecond
	requestTimeout = 100 * time.Millisecond
	dialTimeout    = 100 * time.Millisecond
	metadataMinAge = 10 * time.Millisecond
	// resendAfter is the kernel's initial SYN retransmission timeout.
	resendAfter = time.Second
)

// Settings describes the client configuration.
func Settings() string {
	return fmt.Sprintf("franz-go, acks=all, idempotent, linger 0, retry backoff %s, metadata.min.age %s, request timeout %s, produce timeout %s more, dial timeout %s; a new client every %s",
		retryBackoff, metadataMinAge, requestTimeout, produceTimeout, dialTimeout, freshEvery)
}

// run holds the state of one call to Run.
type run struct {
	Config
	admin   *kgo.Client
	created int       // number of topics created
	began   time.Time // time of the last fault
}

// Run measures each case Rounds times.
func Run(ctx context.Context, cfg Config) ([]Round, error) {
	r := &run{Config: cfg}
	var err error
	if r.admin, err = r.client(); err != nil {
		return nil, err
	}
	defer r.admin.Close()
	if err := r.create(ctx); err != nil {
		return nil, err
	}
	var out []Round
	for n := range cfg.Rounds {
		for _, c := range cfg.Cases {
			if c.How == Drop && cfg.Dropper == nil {
				continue
			}
			round, err := r.round(ctx, c)
			if err != nil {
				return out, fmt.Errorf("%s %s: %w", c.How, c.What, errors.Join(err, r.Cluster.Keep(cfg.Keep)))
			}
			round.Round = n
			out = append(out, round)
			if round.Ms > slowMs {
				err = r.Cluster.Keep(filepath.Join(cfg.Keep, fmt.Sprintf("%s-%s-%d", c.How, c.What, n+1)))
			}
			if err = errors.Join(err, cfg.Emit(round)); err != nil {
				return out, err
			}
		}
	}
	return out, nil
}

func (r *run) client(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(r.Cluster.Addrs()...), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryBackoff }), kgo.MetadataMinAge(metadataMinAge),
		kgo.RequestTimeoutOverhead(requestTimeout), kgo.ProduceRequestTimeout(produceTimeout), kgo.DialTimeout(dialTimeout),
		kgo.RequestRetries(1_000_000), kgo.RetryTimeout(waitTimeout), kgo.UnknownTopicRetries(-1), kgo.AllowIdempotentProduceCancellation(),
	}, opts...)...)
}

// create creates a topic in which node I leads partition I-1.
func (r *run) create(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	req := kmsg.NewPtrCreateTopicsRequest()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topicName, -1, -1
	insync := "2"
	t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "min.insync.replicas", Value: &insync})
	n := int32(len(r.Cluster.Nodes))
	for p := range n {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition = p
		for i := range n {
			a.Replicas = append(a.Replicas, (p+i)%n+1)
		}
		t.ReplicaAssignment = append(t.ReplicaAssignment, a)
	}
	req.Topics, req.TimeoutMillis = append(req.Topics, t), int32(waitTimeout/time.Millisecond)
	if _, err := req.RequestWith(ctx, r.admin); err != nil {
		return err
	}
	return r.settle(ctx)
}

// settle waits until every node reports that all replicas are in sync and all preferred replicas
// lead. It queries every node, because a resumed node briefly reports stale metadata.
func (r *run) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	admin := kadm.NewClient(r.admin)
	return wait.Until(ctx, func() error {
		missing := r.missing(ctx)
		if missing == nil {
			return nil
		}
		_, _ = admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil) // repeated until it succeeds
		return fmt.Errorf("the cluster did not recover: %w", missing)
	})
}

// missing returns an error if any node's metadata shows that the cluster has not recovered.
func (r *run) missing(ctx context.Context) error {
	nodes := len(r.Cluster.Nodes)
	req := kmsg.NewPtrMetadataRequest()
	topic, name := kmsg.NewMetadataRequestTopic(), topicName
	topic.Topic = &name
	req.Topics = append(req.Topics, topic)
	for i := range nodes {
		response, err := r.admin.Broker(i+1).Request(ctx, req)
		if err != nil {
			return err
		}
		meta := response.(*kmsg.MetadataResponse)
		if len(meta.Brokers) != nodes || len(meta.Topics) != 1 || len(meta.Topics[0].Partitions) != nodes {
			return fmt.Errorf("node %d reports %d nodes and %d topics", i+1, len(meta.Brokers), len(meta.Topics))
		}
		for _, p := range meta.Topics[0].Partitions {
			if p.Leader != p.Partition+1 || len(p.ISR) != nodes {
				return fmt.Errorf("node %d reports that partition %d has leader %d and ISR %v", i+1, p.Partition, p.Leader, p.ISR)
			}
		}
	}
	return nil
}

// controller returns the active controller once all nodes agree on it. A deposed controller may
// still consider itself active.
func (r *run) controller(ctx context.Context) (int32, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	var active int32
	err := wait.Until(ctx, func() (err error) {
		active, err = r.agreed(ctx)
		return err
	})
	return active, err
}

func (r *run) agreed(ctx context.Context) (int32, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	active := int32(-1)
	for i := range r.Cluster.Nodes {
		response, err := r.admin.Broker(i+1).Request(ctx, req)
		if err != nil {
			return -1, err
		}
		resp := response.(*kmsg.DescribeQuorumResponse)
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return -1, fmt.Errorf("describe the quorum: error %d", resp.ErrorCode)
		}
		leader := resp.Topics[0].Partitions[0].LeaderID
		if leader < 1 || i > 0 && leader != active {
			return -1, fmt.Errorf("node %d reports active controller %d, but other nodes report %d", i+1, leader, active)
		}
		active = leader
	}
	return active, nil
}

// round injects one fault and heals it.
func (r *run) round(ctx context.Context, c Case) (Round, error) {
	active, err := r.controller(ctx)
	if err != nil {
		return Round{}, err
	}
	nodes := int32(len(r.Cluster.Nodes))
	victim := active
	if c.What == Leader {
		victim = active%nodes + 1
	}
	took, err := r.measure(ctx, c, victim)
	if err != nil {
		return Round{}, err
	}
	if err := r.heal(victim, c.How); err != nil {
		return Round{}, err
	}
	return Round{System: r.Cluster.Name, What: c.What, How: c.How, Node: victim, Ms: float64(took.Microseconds()) / 1000}, r.settle(ctx)
}

func (r *run) injectFault(victim int32, how string) error {
	s := r.Cluster.Nodes[victim-1]
	switch how {
	case Pause:
		return s.Pause()
	case Drop:
		return r.Dropper.Drop(int(victim - 1))
	}
	s.Kill()
	return nil
}

func (r *run) heal(victim int32, how string) error {
	switch how {
	case Pause:
		return r.Cluster.Nodes[victim-1].Resume()
	case Drop:
		// The kernel doubles its retransmission interval, so a connection may stay silent for as
		// long again as the fault lasted. Without this wait, the next fault would leave two nodes
		// unreachable.
		silent := time.Since(r.began)
		err := r.Dropper.Heal()
		time.Sleep(silent + resendAfter)
		return err
	}
	return r.Cluster.Restart(int(victim - 1))
}

// measure injects the fault and waits for the operation that the case measures.
func (r *run) measure(ctx context.Context, c Case, victim int32) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	record := func() *kgo.Record {
		return &kgo.Record{Topic: topicName, Partition: victim - 1, Value: []byte("failover")}
	}
	before, err := r.client()
	if err != nil {
		return 0, err
	}
	defer before.Close()
	if c.How == Kill && c.What != Controller { // the existing producer is measured
		if err := before.ProduceSync(ctx, record()).FirstErr(); err != nil {
			return 0, err
		}
	}
	r.began = time.Now()
	if err := r.injectFault(victim, c.How); err != nil {
		return 0, err
	}
	var done time.Time
	switch {
	case c.What == Controller:
		r.created++
		name := fmt.Sprintf("made-%d", r.created)
		done, err = r.byNewClients(ctx, func(ctx context.Context, c *kgo.Client) error { return r.createTopic(ctx, c, name) })
	case c.How == Kill:
		err = before.ProduceSync(ctx, record()).FirstErr()
		done = time.Now()
	default:
		done, err = r.byNewClients(ctx, func(ctx context.Context, c *kgo.Client) error { return c.ProduceSync(ctx, record()).FirstErr() })
	}
	return done.Sub(r.began), err
}

// byNewClients starts new clients until try succeeds for one of them, and returns the time of that
// success. It returns later than that, because clients that wait for the failed node take a while
// to stop.
func (r *run) byNewClients(ctx context.Context, try func(context.Context, *kgo.Client) error) (at time.Time, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	done := make(chan time.Time, 1)
	start := func() error {
		c, err := r.client()
		if err != nil {
			return err
		}
		wg.Go(func() {
			defer c.Close()
			if try(ctx, c) == nil {
				select {
				case done <- time.Now():
				default:
				}
			}
		})
		return nil
	}
	next := time.NewTicker(freshEvery)
	defer next.Stop()
	for {
		if err := start(); err != nil {
			return at, err
		}
		select {
		case at = <-done:
			return at, nil
		case <-ctx.Done():
			return at, ctx.Err()
		case <-next.C:
		}
	}
}

// createTopic creates a topic. It also succeeds if another client created the topic.
func (r *run) createTopic(ctx context.Context, c *kgo.Client, name string) error {
	admin := kadm.NewClient(c)
	admin.SetTimeoutMillis(int32(produceTimeout / time.Millisecond)) // the default is 15 s per request
	for {
		_, err := admin.CreateTopic(ctx, 1, int16(len(r.Cluster.Nodes)-1), nil, name)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) || ctx.Err() != nil {
			return ctx.Err()
		}
		select {
		case <-ctx.Done():
		case <-time.After(retryBackoff):
		}
	}
}

// sorted returns a system's times for a case in ascending order.
func sorted(rounds []Round, system string, c Case) []float64 {
	var out []float64
	for _, r := range rounds {
		if r.System == system && r.What == c.What && r.How == c.How {
			out = append(out, r.Ms)
		}
	}
	slices.Sort(out)
	return out
}

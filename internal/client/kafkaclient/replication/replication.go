// Package replication raises the replication factor of a service's own topics as brokers join the
// cluster. It works with any Kafka cluster. See docs/adr/0080-service-topics.md.
//
// It leaves that to the controller if it can. Otherwise every instance of a service reassigns the topics,
// without an election. A reassignment keeps all existing
// replicas, and the same cluster state gives the same plan, so concurrent instances do no harm.
package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

// DefaultFactor is the replication factor of a service's topics in a cluster with enough brokers.
const DefaultFactor = 3

const (
	// pollInterval is the time between two requests for the list of brokers.
	pollInterval = 10 * time.Second
	// recheckInterval is the time between two checks of the topics while the brokers do not change.
	// It is also the longest delay after a failure.
	recheckInterval = 5 * time.Minute
	// stepTimeout limits one check, including its reassignments.
	stepTimeout = 30 * time.Second
)

// Config selects the topics. Client, Clock and Logger are required.
type Config struct {
	Client *kgo.Client
	Clock  clock.Clock
	Logger *slog.Logger
	// Topics lists topics by name. They do not need to exist.
	Topics []string
	// Prefix, if set, also selects all topics whose names start with it.
	Prefix string
	// Factor is the target replication factor. Zero means DefaultFactor.
	Factor int
	// Majority names a topic that was created with min.insync.replicas=1 because it had too few
	// replicas. The value becomes 2 when the topic has gained its third replica.
	Majority string
}

// Start raises the replication factor in the background until stop is called. Failures, including
// missing permissions, are logged and retried.
func Start(ctx context.Context, cfg Config) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { newRaiser(cfg).run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

type raiser struct {
	Config
	admin *admin.Client

	// settled holds the brokers of the last check if that check left nothing to do, and is nil otherwise.
	settled   []balance.Broker
	settledAt clock.Mono
	// majorityDue reports that the topic Majority was seen with too few replicas. Otherwise its
	// min.insync.replicas is the operator's choice.
	majorityDue bool
}

func newRaiser(cfg Config) *raiser {
	cfg.Factor = cmp.Or(cfg.Factor, DefaultFactor)
	return &raiser{Config: cfg, admin: admin.NewClient(cfg.Client, stepTimeout)}
}

func (r *raiser) run(ctx context.Context) {
	for delay := pollInterval; r.Clock.Sleep(delay, ctx.Done()); {
		err := r.poll(ctx)
		if err == nil || ctx.Err() != nil {
			delay = pollInterval
			continue
		}
		delay = retry.Between(pollInterval, recheckInterval).Next(delay)
		if errors.Is(err, kerr.ClusterAuthorizationFailed) {
			err = fmt.Errorf("%w; run 'moldau topic reassign' as an administrator, or grant the service's user "+
				"Alter on the cluster; in a Moldau cluster, AlterConfigs on the topics is enough", err)
		}
		r.Logger.Warn("cannot raise the replication factor of the service's topics", "topics", r.Topics, "error", err, "again_in", delay)
	}
}

// poll checks the topics if that can have a new result. It ignores an unreachable cluster, which the
// service reports itself.
func (r *raiser) poll(ctx context.Context) error {
	ctx, cancel := timeout.Context(ctx, r.Clock, stepTimeout)
	defer cancel()
	cluster, err := r.describe(ctx, []string{})
	if err != nil {
		return nil
	}
	if r.settled != nil && slices.Equal(cluster.Brokers, r.settled) && r.Clock.Mono().Sub(r.settledAt) < recheckInterval {
		return nil
	}
	r.settled = nil
	done, err := r.check(ctx)
	if done && err == nil {
		r.settled, r.settledAt = cluster.Brokers, r.Clock.Mono()
	}
	return err
}

// check starts the reassignments that are possible. done is true if the brokers in service allow no
// further replicas. A topic that needs no change requires no permission on the cluster.
func (r *raiser) check(ctx context.Context) (done bool, err error) {
	names := r.Topics
	if r.Prefix != "" {
		names = nil
	}
	cluster, err := r.describe(ctx, names)
	if err != nil {
		return false, err
	}
	err = r.raiseMinInsync(ctx, cluster)
	rest, failed := r.delegate(ctx, cluster.Partitions)
	if failed != nil {
		return false, errors.Join(err, failed)
	}
	cluster.Partitions = rest
	short := shortPartitions(cluster, r.Factor)
	if len(short) == 0 {
		return !r.majorityDue || len(cluster.Brokers) < DefaultFactor, err
	}
	return false, errors.Join(err, r.raise(ctx, cluster, short[0]))
}

// describe returns the brokers in service and the selected partitions of the named topics. Nil names
// all topics.
func (r *raiser) describe(ctx context.Context, names []string) (cluster balance.Cluster, err error) {
	req := kmsg.NewPtrMetadataRequest()
	if names != nil {
		req.Topics = []kmsg.MetadataRequestTopic{}
	}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, r.Client)
	if err != nil {
		return cluster, err
	}
	for _, b := range resp.Brokers {
		cluster.Brokers = append(cluster.Brokers, balance.Broker{ID: b.NodeID, Rack: *cmp.Or(b.Rack, new(string))})
	}
	for _, t := range resp.Topics {
		if t.Topic == nil || !slices.Contains(r.Topics, *t.Topic) && (r.Prefix == "" || !strings.HasPrefix(*t.Topic, r.Prefix)) {
			continue
		}
		for _, p := range t.Partitions {
			cluster.Partitions = append(cluster.Partitions, balance.Partition{Topic: *t.Topic, Partition: p.Partition, Replicas: p.Replicas, ISR: p.ISR, Leader: p.Leader})
		}
	}
	slices.SortFunc(cluster.Brokers, func(a, b balance.Broker) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(cluster.Partitions, func(a, b balance.Partition) int { return keyOf(a).Compare(keyOf(b)) })
	return cluster, nil
}

// raise adds replicas. It requests the log directories for only one partition, to keep the responses small.
func (r *raiser) raise(ctx context.Context, cluster balance.Cluster, one moves.Key) error {
	for i := range cluster.Brokers {
		b := &cluster.Brokers[i]
		dirs, err := r.admin.DescribeLogDirs(ctx, b.ID, []moves.Key{one})
		if err != nil {
			return err
		}
		b.Cordoned = len(dirs) > 0 && !slices.ContainsFunc(dirs, func(d admin.LogDir) bool { return !d.Offline && !d.Cordoned })
	}
	if len(shortPartitions(cluster, r.Factor)) == 0 {
		return nil
	}
	_, current, err := r.admin.Placement(ctx)
	if err != nil {
		return fmt.Errorf("list the reassignments: %w", err)
	}
	targets, err := plan(cluster, current, r.Factor)
	if err != nil || len(targets) == 0 {
		return err
	}
	results, err := r.admin.Reassign(ctx, targets)
	if err != nil {
		return fmt.Errorf("start the reassignments: %w", err)
	}
	logged := ""
	for _, key := range slices.SortedFunc(maps.Keys(targets), moves.Key.Compare) {
		if results[key] != nil {
			err = cmp.Or(err, fmt.Errorf("reassign %s-%d: %w", key.Topic, key.Partition, results[key]))
		} else if key.Topic != logged {
			logged = key.Topic
			r.Logger.Info("raising the replication factor", "topic", key.Topic, "replicas", len(targets[key]))
		}
	}
	return err
}

// raiseMinInsync implements Config.Majority.
func (r *raiser) raiseMinInsync(ctx context.Context, cluster balance.Cluster) error {
	i := slices.IndexFunc(cluster.Partitions, func(p balance.Partition) bool { return p.Topic == r.Majority })
	if i < 0 {
		return nil
	}
	p := cluster.Partitions[i]
	r.majorityDue = r.majorityDue || len(p.Replicas) < DefaultFactor
	if !r.majorityDue || len(p.ISR) < DefaultFactor {
		return nil
	}
	topic := admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: r.Majority}
	_, err := r.admin.AlterConfigs(ctx, topic, []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("2")}})
	r.majorityDue = err != nil
	if errors.Is(err, admin.ErrMirrorOwns) { // until the promotion
		return nil
	}
	return err
}

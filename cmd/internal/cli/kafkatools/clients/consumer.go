package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Subscription describes what a Consumer reads. One of Topic, Pattern and Partitions is set.
type Subscription struct {
	Topic string
	// Pattern is a regular expression that matches whole topic names.
	Pattern string
	// Partitions are read without a group.
	Partitions map[string]map[int32]kgo.Offset
	// Assigned and Revoked, which may be nil, are called for each rebalance. They never run between
	// a Poll that returned records and the next call of Poll or Close.
	Assigned, Revoked func(map[string][]int32)
}

// Positions holds the next offset to read, by topic and partition.
type Positions = map[string]map[int32]kgo.EpochOffset

// Consumer reads records. Like Java's consumer, and unlike franz-go, it also commits the position of
// a partition from which it has read nothing.
type Consumer struct {
	client    *kgo.Client
	warner    *warner
	reset     resetPolicy
	interval  time.Duration                   // between automatic commits; 0 if there are none
	ready     chan struct{}                   // closed when client is set
	abort     func()                          // cancels the client's requests
	requested map[string]map[int32]kgo.Offset // the partitions that are read without a group
	reached   bool
	next      time.Time // of the next automatic commit

	mu        sync.Mutex
	positions Positions
	// suspended holds the positions at the time when the member suspendedBy lost its partitions.
	suspended   Positions
	suspendedBy string
}

// NewConsumer returns a consumer, which starts to connect.
func NewConsumer(c *tool.Call, p tool.Properties, sub Subscription) (*Consumer, error) {
	s := &settings{Properties: p}
	consumer := &Consumer{warner: newWarner(c), reset: s.resetPolicy(), positions: Positions{}, ready: make(chan struct{})}
	opts := append(s.fetching(), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(consumer.reset.outOfRange))
	opts = append(opts, admin.Bounded())
	if consumer.reset.committed = s.choice("isolation.level", "read_uncommitted", "read_committed") == "read_committed"; consumer.reset.committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	switch {
	case sub.Partitions != nil:
		consumer.requested = sub.Partitions
		opts = append(opts, kgo.ConsumePartitions(sub.Partitions))
	case sub.Pattern != "":
		if _, err := regexp.Compile(sub.Pattern); err != nil {
			return nil, tool.Failf("%s is an invalid regex: %v", sub.Pattern, err)
		}
		opts = append(opts, kgo.ConsumeRegex(), kgo.ConsumeTopics("^(?:"+sub.Pattern+")$"))
	default:
		opts = append(opts, kgo.ConsumeTopics(sub.Topic))
	}
	if sub.Partitions == nil {
		opts = append(opts, consumer.membership(s, sub)...)
	}
	life, abort := context.WithCancel(context.Background())
	var err error
	consumer.abort = abort
	consumer.client, err = open(c, s, consumer.warner, append(opts, kgo.WithContext(life))...)
	close(consumer.ready)
	return consumer, err
}

// fetching returns the options that consumers and share consumers have in common.
func (s *settings) fetching() []kgo.Opt {
	total := s.size("fetch.max.bytes", 50<<20, 1)
	opts := []kgo.Opt{
		kgo.FetchMaxBytes(total), kgo.BrokerMaxReadBytes(1 << 30), kgo.Rack(s.Properties["client.rack"]),
		kgo.FetchMaxPartitionBytes(s.size("max.partition.fetch.bytes", 1<<20, 1)), kgo.FetchMinBytes(s.size("fetch.min.bytes", 1, 1)),
		kgo.FetchMaxWait(min(s.millis("fetch.max.wait.ms", 500*time.Millisecond, 10*time.Millisecond), time.Hour)),
	}
	if s.enabled("allow.auto.create.topics", true) {
		opts = append(opts, kgo.AllowAutoTopicCreation())
	}
	if !s.enabled("check.crcs", true) {
		opts = append(opts, kgo.DisableFetchCRCValidation())
	}
	return opts
}

// membership returns the options of a group member.
func (c *Consumer) membership(s *settings, sub Subscription) []kgo.Opt {
	if s.enabled("enable.auto.commit", true) {
		c.interval = s.millis("auto.commit.interval.ms", 5*time.Second, retryBackoff)
		c.next = time.Now().Add(c.interval)
	}
	notify := func(f func(map[string][]int32), partitions map[string][]int32) {
		if f != nil {
			f(partitions)
		}
	}
	lost := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		if c.forget(partitions); len(partitions) > 0 {
			notify(sub.Revoked, partitions)
		}
	}
	opts := []kgo.Opt{
		kgo.ConsumerGroup(s.Properties["group.id"]), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()), kgo.AdjustFetchOffsetsFn(c.resolve),
		kgo.SessionTimeout(s.millis("session.timeout.ms", 45*time.Second, retryBackoff)),
		kgo.HeartbeatInterval(s.millis("heartbeat.interval.ms", 3*time.Second, time.Millisecond)),
		kgo.RebalanceTimeout(min(s.millis("max.poll.interval.ms", 5*time.Minute, retryBackoff), 24*time.Hour)),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			notify(sub.Assigned, partitions)
		}),
		kgo.OnPartitionsLost(func(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
			c.suspend(client)
			lost(ctx, client, partitions)
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
			c.autoCommit(ctx)
			lost(ctx, client, partitions)
		}),
	}
	if id := s.Properties["group.instance.id"]; id != "" {
		opts = append(opts, kgo.InstanceID(id))
	}
	if s.choice("group.protocol", "classic", "consumer") == "classic" {
		return append(opts, kgo.Balancers(s.balancers()...))
	}
	balancer := kgo.CooperativeStickyBalancer() // franz-go then requests the uniform assignor
	if s.choice("group.remote.assignor", "uniform", "range") == "range" {
		balancer = kgo.RangeBalancer()
	}
	return append(opts, kgo.ServerSideBalancer(), kgo.Balancers(balancer))
}

func (s *settings) balancers() (list []kgo.GroupBalancer) {
	const name = "partition.assignment.strategy"
	for class := range strings.SplitSeq(cmp.Or(s.Properties[name], "RangeAssignor,CooperativeStickyAssignor"), ",") {
		create := map[string]func() kgo.GroupBalancer{
			"RangeAssignor": kgo.RangeBalancer, "RoundRobinAssignor": kgo.RoundRobinBalancer,
			"StickyAssignor": kgo.StickyBalancer, "CooperativeStickyAssignor": kgo.CooperativeStickyBalancer,
		}[ClassName(strings.TrimSpace(class))]
		if create == nil {
			s.invalid(name, "only Kafka's own assignors are supported")
			return nil
		}
		list = append(list, create())
	}
	return list
}

// resetPolicy is the value of auto.offset.reset.
type resetPolicy struct {
	name       string
	lookback   time.Duration
	committed  bool
	outOfRange kgo.Offset
}

func (s *settings) resetPolicy() (r resetPolicy) {
	const name = "auto.offset.reset"
	if text, ok := strings.CutPrefix(s.Properties[name], "by_duration:"); ok {
		lookback, err := java.ParseDuration(text)
		if err != nil || lookback < 0 {
			s.invalid(name, "the duration must have the form PnDTnHnMnS")
		}
		return resetPolicy{name: "by_duration", lookback: lookback, outOfRange: kgo.LookbackOffset(lookback)}
	}
	r.name = s.choice(name, "latest", "earliest", "none")
	r.outOfRange = map[string]kgo.Offset{"latest": kgo.NewOffset().AtEnd(), "earliest": kgo.NewOffset().AtStart(), "none": kgo.NoResetOffset()}[r.name]
	return r
}

// errNoOffset is fatal.
var errNoOffset = errors.New("undefined offset with no reset policy")

// list returns the offsets at which a group without committed offsets starts.
func (r resetPolicy) list(ctx context.Context, admin *kadm.Client, topic string) (kadm.ListedOffsets, error) {
	switch {
	case r.name == "none":
		return nil, fmt.Errorf("%w for topic %s", errNoOffset, topic)
	case r.name == "earliest":
		return admin.ListStartOffsets(ctx, topic)
	case r.name == "by_duration":
		return admin.ListOffsetsAfterMilli(ctx, time.Now().Add(-r.lookback).UnixMilli(), topic)
	case r.committed:
		return admin.ListCommittedOffsets(ctx, topic)
	}
	return admin.ListEndOffsets(ctx, topic)
}

// resolve finds the first offset of each newly assigned partition, and records it as the position.
func (c *Consumer) resolve(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	<-c.ready
	suspended := c.resume()
	for topic, partitions := range offsets { //det:ok the topics are independent
		var listed kadm.ListedOffsets
		for index, offset := range partitions { //det:ok the partitions are independent
			if at, ok := suspended[topic][index]; ok && at.Offset > offset.EpochOffset().Offset {
				partitions[index] = kgo.NewOffset().At(at.Offset).WithEpoch(at.Epoch)
			} else if offset.EpochOffset().Offset < 0 {
				var err error
				if listed == nil {
					listed, err = c.reset.list(ctx, kadm.NewClient(c.client), topic)
				}
				found, ok := listed.Lookup(topic, index)
				switch {
				case ok && found.Err == nil:
					partitions[index] = kgo.NewOffset().At(found.Offset)
				case errors.Is(err, errNoOffset):
					return nil, err
				default: // the partition has no leader, and franz-go lists its offset later
					partitions[index] = c.reset.outOfRange
					continue
				}
			}
			c.setPosition(topic, index, partitions[index].EpochOffset())
		}
	}
	return offsets, nil
}

// suspend saves the positions. franz-go gives up all partitions if the coordinator is unreachable,
// while Java keeps them. Without the positions, a broker restart would repeat or skip records.
func (c *Consumer) suspend(client *kgo.Client) {
	member, _ := client.GroupMetadata()
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.positions) > 0 {
		c.suspended, c.suspendedBy, c.positions = c.positions, member, Positions{}
	}
}

// resume returns the saved positions once. It returns none if the group has removed the member,
// because an operator may have reset the group's offsets since then.
func (c *Consumer) resume() (positions Positions) {
	member, _ := c.client.GroupMetadata()
	c.mu.Lock()
	defer c.mu.Unlock()
	if member == c.suspendedBy {
		positions = c.suspended
	}
	c.suspended = nil
	return positions
}

func (c *Consumer) setPosition(topic string, index int32, at kgo.EpochOffset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.positions[topic] == nil {
		c.positions[topic] = map[int32]kgo.EpochOffset{}
	}
	c.positions[topic][index] = at
}

func (c *Consumer) forget(partitions map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic, indexes := range partitions { //det:ok deletes all of them
		for _, index := range indexes {
			delete(c.positions[topic], index)
		}
		if len(c.positions[topic]) == 0 {
			delete(c.positions, topic)
		}
	}
}

// Poll waits for records until ctx is done, and then returns the cause. The records include
// transaction markers, which the caller passes to Advance but otherwise skips.
func (c *Consumer) Poll(ctx context.Context) ([]*kgo.Record, error) {
	if !c.reached {
		if err := reach(ctx, c.client, c.warner); err != nil {
			return nil, err
		}
		c.reached = true
		c.warnOfMissingPartitions(ctx)
	}
	for ctx.Err() == nil {
		c.client.AllowRebalance()
		wait, cancel := ctx, context.CancelFunc(func() {})
		if c.interval > 0 {
			if now := time.Now(); now.After(c.next) {
				c.autoCommit(ctx)
				c.next = now.Add(c.interval)
			}
			wait, cancel = context.WithDeadline(ctx, c.next)
		}
		records, err := recordsOf(c.client.PollFetches(wait), c.warner)
		if cancel(); len(records) > 0 || err != nil {
			return records, err
		}
	}
	return nil, context.Cause(ctx)
}

// warnOfMissingPartitions reports requested partitions that the topic does not have. The consumer
// waits for them, as in Kafka.
func (c *Consumer) warnOfMissingPartitions(ctx context.Context) {
	for topic, partitions := range c.requested { //det:ok the topics are independent
		topics, _ := kadm.NewClient(c.client).ListTopicsWithInternal(ctx, topic) // the fetch reports errors
		for _, index := range slices.Sorted(maps.Keys(partitions)) {
			if known := topics[topic].Partitions; len(known) > 0 && (index < 0 || int(index) >= len(known)) {
				c.warner.warnf("Topic %s has no partition %d; its partitions are 0 to %d", topic, index, len(known)-1)
			}
		}
	}
}

// recordsOf returns the records of a poll and its first fatal error. It reports the other errors.
func recordsOf(fetches kgo.Fetches, w *warner) ([]*kgo.Record, error) {
	for _, e := range fetches.Errors() {
		var code *kerr.Error
		switch {
		case errors.Is(e.Err, context.Canceled) || errors.Is(e.Err, context.DeadlineExceeded):
		case errors.As(e.Err, new(*kgo.ErrDataLoss)) || adminclient.IsNetworkError(e.Err) ||
			errors.As(e.Err, &code) && (code.Retriable || code == kerr.UnknownMemberID || code == kerr.IllegalGeneration || code == kerr.RebalanceInProgress):
			w.warnf("%v", e.Err)
		case code != nil:
			return fetches.Records(), Explain(code)
		default:
			return fetches.Records(), e.Err
		}
	}
	return fetches.Records(), nil
}

// Advance moves the positions past records, which are a prefix of the last result of Poll.
func (c *Consumer) Advance(records []*kgo.Record) {
	for i, r := range records {
		if i+1 == len(records) || records[i+1].Partition != r.Partition || records[i+1].Topic != r.Topic {
			c.setPosition(r.Topic, r.Partition, kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1})
		}
	}
}

// Commit commits offsets and waits for the result, even if ctx is canceled.
func (c *Consumer) Commit(ctx context.Context, offsets Positions) (err error) {
	<-c.ready
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	c.client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, failed error) {
		if err = Explain(failed); err == nil {
			err = adminclient.FirstError(resp)
		}
	})
	return err
}

func (c *Consumer) autoCommit(ctx context.Context) {
	c.mu.Lock()
	offsets := Positions{}
	for topic, partitions := range c.positions { //det:ok copies all of them
		offsets[topic] = maps.Clone(partitions)
	}
	c.mu.Unlock()
	if c.interval == 0 || len(offsets) == 0 {
		return
	}
	if err := c.Commit(ctx, offsets); err != nil {
		c.warner.warnf("Auto-commit of offsets failed: %s", java.Describe(err))
	}
}

// Close commits the positions if enable.auto.commit is true, and leaves the group. A consumer without
// partitions has nothing to commit, so it does not wait for a rebalance to end.
func (c *Consumer) Close() {
	c.mu.Lock()
	timeout := closeTimeout
	if len(c.positions) == 0 {
		timeout = time.Second
	}
	c.mu.Unlock()
	c.client.AllowRebalance()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := c.client.LeaveGroupContext(ctx); err != nil && timeout == closeTimeout {
		c.warner.warnf("Could not leave the group: %s", java.Describe(Explain(err)))
	}
	c.abort()
	c.client.Close()
}

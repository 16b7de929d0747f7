package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Target describes the system that a load runs against.
type Target struct {
	Addrs  []string          // addresses of all nodes
	Data   []string          // their log directories, for verification; each node has every replica
	Topic  map[string]string // topic configuration
	Prefix string            // topic name prefix
	Client []kgo.Opt         // options for every client, such as authentication
	JVM    *JVM              // required by the Java driver
	// JavaClient holds the properties for every Java client, in the form name=value.
	JavaClient []string
}

// client creates a client with additional options.
func (t Target) client(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{kgo.SeedBrokers(t.Addrs...)}, t.Client, opts)...)
}

// replicas returns the replication factor: one replica per node.
func (t Target) replicas() int16 { return int16(max(1, len(t.Addrs))) }

// Result holds the driver's measurements.
type Result struct {
	Records  int64
	Wall     time.Duration    // from the first record to the last response
	Lead     int64            // the records that were produced before the measurement
	Disk     Disk             // one replica, including the lead; not set for Consume
	Ack      *stats.Histogram // Lone, Paced
	EndToEnd *stats.Histogram // Lone, Paced: from the send (or scheduled send) to the consumer's poll
}

// Measure runs the measured part of a load and reads the counters around it.
type Measure func(part func() error) error

// stallTimeout is the longest time to wait without any response.
const stallTimeout = 60 * time.Second

// Run runs one scenario in a new topic, verifies the logs, and deletes the topic. A Consume
// scenario instead reads a topic that its first run fills and Forget deletes.
func Run(ctx context.Context, t Target, s Scenario, measure Measure) (Result, error) {
	switch s.Kind {
	case Produce:
		s = s.evenly()
		return inTopic(ctx, t, s, func(topic string) (Result, error) {
			switch s.Driver {
			case Replay:
				return replay(ctx, t, s, topic, measure)
			case Java:
				return t.JVM.produce(t, s, topic, measure)
			}
			return produce(ctx, t, s, topic, measure)
		})
	case Lone:
		return inTopic(ctx, t, s, func(topic string) (Result, error) { return lone(ctx, t, s, topic, measure) })
	case Paced:
		return inTopic(ctx, t, s, func(topic string) (Result, error) { return paced(ctx, t, s, topic, measure) })
	case Consume:
		return consumeFilled(ctx, t, s, measure)
	}
	return Result{}, fmt.Errorf("scenario %s: no such kind %q", s.Name, s.Kind)
}

// inTopic creates a topic, runs f, compares the logs with the acknowledged records, and deletes the
// topic.
func inTopic(ctx context.Context, t Target, s Scenario, f func(topic string) (Result, error)) (r Result, err error) {
	admin, err := newAdmin(t)
	if err != nil {
		return r, err
	}
	defer admin.Close()
	topic := fmt.Sprintf("%s%s-%d", t.Prefix, s.Name, time.Now().UnixNano())
	if err := create(ctx, admin, t, topic, s.Partitions); err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, remove(ctx, admin, t, topic)) }()
	if r, err = f(topic); err != nil {
		return r, err
	}
	s.Records = r.Lead + r.Records
	r.Disk, err = verify(ctx, t, s, topic)
	return r, err
}

// verify compares a topic's end offsets and files with the acknowledged records. It uses a new
// client, which has no metadata from before the topic existed.
func verify(ctx context.Context, t Target, s Scenario, topic string) (Disk, error) {
	admin, err := newAdmin(t)
	if err != nil {
		return Disk{}, err
	}
	defer admin.Close()
	ends, err := admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return Disk{}, fmt.Errorf("list the end offsets of %s: %w", topic, err)
	}
	var sum int64
	ends.Each(func(o kadm.ListedOffset) {
		if o.Err != nil {
			err = errors.Join(err, fmt.Errorf("list the end offset of partition %d of %s: %w", o.Partition, topic, o.Err))
		}
		sum += o.Offset
	})
	if err == nil && sum != s.Records {
		err = fmt.Errorf("%s: the end offsets add up to %d, but %d records were acknowledged", topic, sum, s.Records)
	}
	if err != nil {
		return Disk{}, err
	}
	var disk Disk
	for _, data := range t.Data {
		if disk, err = awaitDisk(data, topic, s); err != nil {
			return disk, err
		}
	}
	return disk, nil
}

const (
	// replicaTimeout is how long a replica that acks=all did not wait for may take to catch up.
	// replicaEvery is the polling interval.
	replicaTimeout = 30 * time.Second
	replicaEvery   = 20 * time.Millisecond
)

// awaitDisk reads a topic's replicas in a directory until they hold all records.
func awaitDisk(data, topic string, s Scenario) (Disk, error) {
	var disk Disk
	err := wait.Every(replicaTimeout, replicaEvery, func() (err error) {
		if disk, err = ReadDisk(data, topic); err == nil {
			err = s.checkSize(disk)
		}
		return err
	})
	return disk, err
}

func newAdmin(t Target) (*kadm.Client, error) {
	cl, err := t.client()
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(cl)
	admin.SetTimeoutMillis(int32(stallTimeout.Milliseconds()))
	return admin, nil
}

// topicTimeout is how long a server may take to serve a topic after confirming its creation. Kafka
// brokers apply metadata asynchronously.
const topicTimeout = 2 * time.Minute

// create creates a topic and waits until its partitions are available.
func create(ctx context.Context, admin *kadm.Client, t Target, topic string, partitions int) error {
	configs := map[string]*string{"file.delete.delay.ms": new("0")}
	for name, value := range t.Topic {
		configs[name] = &value
	}
	if _, err := admin.CreateTopic(ctx, int32(partitions), t.replicas(), configs, topic); err != nil {
		return fmt.Errorf("create %s: %w", topic, err)
	}
	err := wait.Every(topicTimeout, replicaEvery, func() error {
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err == nil {
			err = ends.Error()
		}
		if n := len(ends[topic]); err == nil && n < partitions {
			err = fmt.Errorf("%d of %d partitions are known", n, partitions)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("created %s, but it is not available: %w", topic, err)
	}
	return nil
}

// remove deletes a topic and its files. It ignores UNKNOWN_TOPIC_OR_PARTITION, because the client or
// the forwarding broker may resend the request after a lost response.
func remove(ctx context.Context, admin *kadm.Client, t Target, topic string) error {
	if _, err := admin.DeleteTopic(ctx, topic); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("delete %s: %w", topic, err)
	}
	return awaitRemoved(t, topic)
}

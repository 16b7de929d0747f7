package topicadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/stateapi"
)

// The limits of one CreateTopics request. Kafka's controller accepts 10,000 records per request.
const batchTopicsMax, batchRecordsMax = 200, 2000

const defaultTimeout = 15 * time.Second

// Spec describes a topic to create.
type Spec struct {
	Name       string
	Partitions int32 // -1 for the cluster's default
	Replicas   int16 // -1 for the cluster's default
	Configs    map[string]string
	// Tuning names the properties in Configs that the topic can do without. If the cluster rejects the
	// topic's properties, as managed services do with segment.bytes, the topic is created without these.
	Tuning []string
	// Assignments lists the replicas of each partition. Partitions and Replicas must then be -1.
	Assignments map[int32][]int32
	// State declares that the topic holds the state of a service. If such a topic was deleted, the
	// creation fails with kerr.UnknownTopicOrPartition.
	State bool
}

// Options controls a request.
type Options struct {
	Timeout      time.Duration // the time that the controller is given; the default is 15 seconds
	ValidateOnly bool          // check the change without applying it
}

func (o Options) timeoutMillis() int32 {
	return int32(min(cmp.Or(o.Timeout, defaultTimeout), time.Hour).Milliseconds())
}

// Result is the outcome for one topic. Only Name is valid if Err is set.
type Result struct {
	Name       string
	ID         [16]byte
	Partitions int32
	Replicas   int16
	Err        error
}

// Create creates one topic.
func Create(ctx context.Context, client kmsg.Requestor, spec Spec) error {
	results, err := CreateAll(ctx, client, Options{}, []Spec{spec})
	if err != nil {
		return err
	}
	return results[0].Err
}

// Ensure is like Create, but an existing topic is not an error.
func Ensure(ctx context.Context, client kmsg.Requestor, spec Spec) error {
	err := Create(ctx, client, spec)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

// CreateAll creates topics in batches, and returns the results in the order of specs. If a request
// fails, it returns the results of the earlier batches with the client's error.
func CreateAll(ctx context.Context, client kmsg.Requestor, opts Options, specs []Spec) ([]Result, error) {
	var results []Result
	for len(results) < len(specs) {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.ValidateOnly, req.TimeoutMillis = opts.ValidateOnly, opts.timeoutMillis()
		req.Topics = firstBatch(specs[len(results):])
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return results, err
		}
		for _, topic := range req.Topics {
			results = append(results, resultOf(topic.Topic, resp))
		}
	}
	for i, s := range specs {
		if len(s.Tuning) == 0 || !rejectsConfigs(results[i].Err) {
			continue
		}
		again, err := CreateAll(ctx, client, opts, []Spec{s.withoutTuning()})
		if err != nil {
			return results, err
		}
		results[i] = again[0]
	}
	return results, nil
}

func rejectsConfigs(err error) bool {
	return errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.InvalidRequest)
}

func (s Spec) withoutTuning() Spec {
	s.Configs = maps.Clone(s.Configs)
	for _, name := range s.Tuning {
		delete(s.Configs, name)
	}
	s.Tuning = nil
	return s
}

// firstBatch returns as many topics as fit into one request, and at least one.
func firstBatch(specs []Spec) (batch []kmsg.CreateTopicsRequestTopic) {
	records := 0
	for _, s := range specs[:min(len(specs), batchTopicsMax)] {
		records += 1 + int(max(s.Partitions, 1)) + len(s.Configs)
		if records > batchRecordsMax && len(batch) > 0 {
			break
		}
		t := kmsg.CreateTopicsRequestTopic{Topic: s.Name, NumPartitions: s.Partitions, ReplicationFactor: s.Replicas}
		for _, name := range slices.Sorted(maps.Keys(s.Configs)) {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(s.Configs[name])})
		}
		for _, partition := range slices.Sorted(maps.Keys(s.Assignments)) {
			t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: partition, Replicas: s.Assignments[partition]})
		}
		if s.State {
			stateapi.Declare(&t)
		}
		batch = append(batch, t)
	}
	return batch
}

func resultOf(name string, resp *kmsg.CreateTopicsResponse) Result {
	for _, t := range resp.Topics {
		if t.Topic == name {
			return Result{name, t.TopicID, t.NumPartitions, t.ReplicationFactor, CodeError(t.ErrorCode, t.ErrorMessage)}
		}
	}
	return Result{Name: name, Err: errOmitted}
}

// Grow raises the number of partitions of a topic to count.
func Grow(ctx context.Context, client kmsg.Requestor, opts Options, topic string, count int) error {
	if int(int32(count)) != count {
		return &Error{kerr.InvalidPartitions, fmt.Sprintf("the partition count %d is out of range", count)}
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly, req.TimeoutMillis = opts.ValidateOnly, opts.timeoutMillis()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: int32(count)}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(resp.Topics) == 0 {
		return errOmitted
	}
	return CodeError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}

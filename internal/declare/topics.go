package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/balance"
	"github.com/moldau/moldau/internal/balance/clusterload"
	"github.com/moldau/moldau/internal/balance/moves"
	"github.com/moldau/moldau/internal/balance/moves/executor"
)

// The limits of one CreateTopics request. Kafka's controller accepts 10,000 records per request.
const batchTopicsMax, batchRecordsMax = 200, 2000

// createTopic creates a topic. The value -1 selects the cluster's default.
type createTopic struct {
	name                 string
	partitions, replicas int32
	configs              []kadm.AlterConfig
}

func (op createTopic) run(ctx context.Context, t *Target) error {
	return createTopics(ctx, t, []createTopic{op}, false)[0]
}

// createTopics creates or validates topics in batches, and returns the result for each.
func createTopics(ctx context.Context, t *Target, ops []createTopic, validateOnly bool) (errs []error) {
	for len(ops) > 0 {
		req, records := kmsg.NewPtrCreateTopicsRequest(), 0
		req.ValidateOnly, req.TimeoutMillis = validateOnly, timeoutMillis(ctx, t)
		for ; len(ops) > 0 && len(req.Topics) < batchTopicsMax; ops = ops[1:] {
			op := ops[0]
			if records += 1 + int(max(op.partitions, 1)) + len(op.configs); records > batchRecordsMax && len(req.Topics) > 0 {
				break
			}
			topic := kmsg.CreateTopicsRequestTopic{Topic: op.name, NumPartitions: op.partitions, ReplicationFactor: int16(op.replicas)}
			for _, c := range op.configs {
				topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.Name, Value: c.Value})
			}
			req.Topics = append(req.Topics, topic)
		}
		resp, err := request[*kmsg.CreateTopicsResponse](ctx, t, req)
		if err != nil { // the remaining batches would wait for the same failure
			return append(errs, slices.Repeat([]error{err}, len(req.Topics)+len(ops))...)
		}
		for _, topic := range req.Topics {
			if i := slices.IndexFunc(resp.Topics, func(r kmsg.CreateTopicsResponseTopic) bool { return r.Topic == topic.Topic }); i >= 0 {
				errs = append(errs, codeError(resp.Topics[i].ErrorCode, resp.Topics[i].ErrorMessage))
			} else {
				errs = append(errs, errors.New("the response omits the topic"))
			}
		}
	}
	return errs
}

// timeoutMillis returns the time that the client allows for a request.
func timeoutMillis(ctx context.Context, t *Target) int32 {
	ctx, cancel := t.Admin.Bound(ctx)
	defer cancel()
	deadline, _ := ctx.Deadline()
	return int32(min(time.Until(deadline), time.Hour).Milliseconds())
}

// updateTopic changes a topic. A zero count stays as it is.
type updateTopic struct {
	name                 string
	partitions, replicas int32
	shrinks              bool // replicas are removed
	configs              []kadm.AlterConfig
}

// run orders its steps so that min.insync.replicas never exceeds the replicas in between, and so that
// new partitions get the new number of replicas.
func (op updateTopic) run(ctx context.Context, t *Target) error {
	steps := []func(context.Context, *Target) error{op.resize, op.configure, op.addPartitions}
	if op.shrinks {
		steps[0], steps[1] = steps[1], steps[0]
	}
	for _, step := range steps {
		if err := step(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

func (op updateTopic) configure(ctx context.Context, t *Target) error {
	if len(op.configs) == 0 {
		return nil
	}
	return alterConfigs(ctx, t, admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: op.name}, op.configs, false)
}

func (op updateTopic) addPartitions(ctx context.Context, t *Target) error {
	return op.createPartitions(ctx, t, false)
}

func (op updateTopic) createPartitions(ctx context.Context, t *Target, validateOnly bool) error {
	if op.partitions == 0 {
		return nil
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly, req.TimeoutMillis = validateOnly, timeoutMillis(ctx, t)
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: op.name, Count: op.partitions}}
	resp, err := request[*kmsg.CreatePartitionsResponse](ctx, t, req)
	if err != nil {
		return err
	}
	for _, r := range resp.Topics {
		err = cmp.Or(err, codeError(r.ErrorCode, r.ErrorMessage))
	}
	return err
}

// resize moves replicas until each partition has the desired number.
func (op updateTopic) resize(ctx context.Context, t *Target) error {
	if op.replicas == 0 {
		return nil
	}
	bounded, cancel := t.Admin.Bound(ctx)
	defer cancel()
	sample, err := clusterload.Read(bounded, t.Admin, sysclock.New())
	if err != nil {
		return err
	}
	resize := balance.Resize{Factor: int(op.replicas), Brokers: sample.Cluster.Brokers, Load: map[int32]int{}}
	var partitions []balance.Partition
	for _, p := range sample.Cluster.Partitions {
		for _, id := range p.Replicas {
			resize.Load[id]++
		}
		if p.Topic == op.name {
			partitions = append(partitions, p)
		}
	}
	plan, err := resize.Plan(partitions)
	if err != nil {
		return err
	}
	progress, err := executor.Run(ctx, t.Admin, plan, executor.Options{Limits: t.Moves, Clock: sysclock.New()})
	if i := slices.IndexFunc(progress.Moves, func(m moves.Status) bool { return m.Error != "" }); err != nil && i >= 0 {
		return fmt.Errorf("%w: %s: %s", err, progress.Moves[i].Key(), progress.Moves[i].Error)
	}
	if errors.Is(err, context.Canceled) {
		return errors.New(`interrupted: the running moves continue; run "moldau topic reassign" with --resume or --cancel`)
	}
	return err
}

type deleteTopic struct{ name string }

func (op deleteTopic) run(ctx context.Context, t *Target) error {
	ctx, cancel := t.Admin.Bound(ctx)
	defer cancel()
	_, err := t.Admin.DeleteTopics(ctx, true, op.name)
	if partial := (*admin.PartialError)(nil); errors.As(err, &partial) {
		return partial.Failures[0].Err
	}
	return err
}

package declare

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/clusterload"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
)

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
	specs := make([]topicadmin.Spec, len(ops))
	for i, op := range ops {
		configs := map[string]string{}
		for _, c := range op.configs {
			configs[c.Name] = *c.Value
		}
		specs[i] = topicadmin.Spec{Name: op.name, Partitions: op.partitions, Replicas: int16(op.replicas), Configs: configs}
	}
	results, err := t.Admin.CreateEach(ctx, specs, validateOnly)
	for _, r := range results {
		errs = append(errs, r.Err)
	}
	return append(errs, slices.Repeat([]error{err}, len(ops)-len(errs))...)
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
	return alterConfigs(ctx, t, admin.TopicResource(op.name), op.configs, false)
}

func (op updateTopic) addPartitions(ctx context.Context, t *Target) error {
	return op.createPartitions(ctx, t, false)
}

func (op updateTopic) createPartitions(ctx context.Context, t *Target, validateOnly bool) error {
	if op.partitions == 0 {
		return nil
	}
	return t.Admin.GrowTopic(ctx, op.name, int(op.partitions), validateOnly)
}

// resize moves replicas until each partition has the desired number.
func (op updateTopic) resize(ctx context.Context, t *Target) error {
	if op.replicas == 0 {
		return nil
	}
	bounded, cancel := t.Admin.Bound(ctx)
	defer cancel()
	sample, err := clusterload.ReadPlacement(bounded, t.Admin)
	if err != nil {
		return err
	}
	ofTopic := func(key moves.Key) bool { return key.Topic == op.name }
	plan, err := balance.ResizePlan(sample.Cluster, ofTopic, int(op.replicas), nil)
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
	return admin.FirstFailure(err)
}

package engine

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/mirror/internal/copier"
	"github.com/moldau/moldau/mirror/internal/follow"
)

// refreshPause is the minimum time between two descriptions of the clusters.
const refreshPause = 500 * time.Millisecond

// view is what an instance knows about its mirror. It is immutable.
type view struct {
	share  share
	topics []*mirroring.Topic // the mirror's topics in the target
}

func (s share) has(ref mirroring.Ref) bool {
	return s.count > 0 && copier.Spread(ref.Topic, ref.Partition, s.count) == s.index
}

// assigner turns descriptions of both clusters into the copier's tasks.
type assigner struct {
	source, target *mirroring.Catalog // the latest descriptions that succeeded
	sourceErr      error
	// fresh reports that source is not older than target. Otherwise a topic may be missing only because it is new.
	fresh bool
	// inherited holds the status that the instances had reported at the latest rebalance.
	inherited  map[string]*mirrorinfo.TopicStatus
	generation int32
}

// assign keeps the copier's tasks current until ctx is canceled.
func (e *Engine) assign(ctx context.Context) {
	a := &assigner{generation: -1}
	for e.wait(ctx, e.outdated) {
		s := e.currentShare()
		if s.count > 0 && s.generation != a.generation {
			e.inherit(ctx, a, s.generation)
		}
		if e.describe(ctx, a); a.target != nil && ctx.Err() == nil {
			v := &view{share: s}
			var tasks []copier.Task
			for _, t := range a.target.Topics {
				if follow.Owns(e.settings.Name, a.source, t) {
					v.topics, tasks = append(v.topics, t), append(tasks, a.tasks(t, s)...)
				}
			}
			e.copier.Assign(ctx, tasks)
			if slices.ContainsFunc(tasks, func(t copier.Task) bool { return t.Blocked != "" && !t.Stop }) {
				wake(e.outdated)
			}
			e.mu.Lock()
			e.view = v
			e.mu.Unlock()
		}
		e.host.Clock.Sleep(min(refreshPause, e.settings.Interval), ctx.Done())
	}
}

func (e *Engine) describe(ctx context.Context, a *assigner) {
	target, err := e.admin.Target.Describe(ctx, e.settings.Topics, mirrorapi.StateConfig, mirrorapi.SourceConfig, "cleanup.policy", "delete.retention.ms")
	if err == nil {
		a.target = target
	}
	source, err := e.admin.Source.Describe(ctx, e.settings.Topics)
	if a.sourceErr, a.fresh = err, err == nil; a.fresh {
		a.source = source
	}
}

// inherit reads the reports of the previous owners. Without them, the lag in seconds starts at zero, and
// only the last batch reveals a truncation.
func (e *Engine) inherit(ctx context.Context, a *assigner, generation int32) {
	all, err := mirrorinfo.Read(ctx, e.admin.Target.Client, e.host.Clock.Wall())
	if err != nil {
		return
	}
	a.inherited, a.generation = map[string]*mirrorinfo.TopicStatus{}, generation
	for _, status := range all {
		for i := 0; i < len(status.Topics) && status.Name == e.settings.Name; i++ {
			a.inherited[status.Topics[i].Topic] = &status.Topics[i]
		}
	}
}

// tasks returns an instance's tasks for one topic.
func (a *assigner) tasks(t *mirroring.Topic, s share) (tasks []copier.Task) {
	if t.State() != mirrorapi.Following {
		return nil
	}
	retentionMs, _ := strconv.ParseInt(t.Configs["delete.retention.ms"].Value, 10, 64) // the target has validated it
	base := copier.Task{Token: t.Configs[mirrorapi.SourceConfig].Value, Compacted: t.Compacted(), DeleteRetention: time.Duration(min(retentionMs, 1<<40)) * time.Millisecond}
	from := a.source.Topic(t.Name)
	switch {
	case a.source == nil || !a.fresh && t.Mismatch(a.source) != "":
		base.Blocked = "cannot describe the source: " + a.sourceErr.Error()
	case t.Mismatch(a.source) != "":
		base.Blocked, base.Stop = t.Mismatch(a.source), true
	case from.Err != nil:
		base.Blocked = "cannot describe the source topic: " + from.Err.Error()
	}
	for i, ref := range t.Partitions {
		if !s.has(ref) {
			continue
		}
		task := base
		if task.Target = ref; task.Blocked == "" {
			if task.Source = from.Partitions[i]; task.Source.Leader < 0 && a.fresh {
				task.Blocked = "the source partition has no leader"
			} else if task.Source.Leader < 0 {
				task.Blocked = "cannot describe the source: " + a.sourceErr.Error()
			}
		}
		if old := a.inherited[t.Name]; old != nil && old.Generation == t.Source().Generation && i < len(old.Partitions) {
			task.Inherited = &old.Partitions[i]
		}
		tasks = append(tasks, task)
	}
	return tasks
}

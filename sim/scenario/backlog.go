package scenario

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/sim/internal/truth"
)

// This file checks that background work continues after the clients have stopped. No client notices
// if a log is never compacted or deleted, or if an internal topic stays under-replicated.

const (
	backlogMax   = 90 * time.Second // until each task has made progress
	backlogEvery = 500 * time.Millisecond
)

// checkBacklog waits until each task that is due now has made progress.
func (r *run) checkBacklog() {
	if scratchOneIn[r.o.Scenario.Name] == 0 || r.o.Checks.NoBeliefs || !r.disksSound() {
		return
	}
	dueMs := r.o.Timebase.Now().Add(-time.Second).UnixMilli() // later work would prolong most runs
	stalled := r.backlog(dueMs)
	for until := r.recorder.Now() + int64(backlogMax); len(stalled) > 0; {
		if r.recorder.Now() >= until {
			r.falseBelief("backlog", fmt.Sprintf("%s, with no progress in %v", stalled[0], backlogMax))
			return
		}
		r.world.Sleep(backlogEvery, nil)
		left := r.backlog(dueMs)
		stalled = slices.DeleteFunc(stalled, func(task string) bool { return !slices.Contains(left, task) })
	}
}

// backlog describes the tasks that were due at a wall time. A description changes when its task makes progress.
func (r *run) backlog(dueMs int64) (tasks []string) {
	img := r.newestImage()
	for name, topic := range img.Topics() {
		for i := range topic.NumPartitions() {
			if p := topic.Partition(int32(i)); len(p.ISR) < len(p.Replicas) || len(p.Adding)+len(p.Removing) > 0 {
				tasks = append(tasks, fmt.Sprintf("%s-%d is under-replicated or is being reassigned", name, i))
			}
		}
		policy := cleanupPolicy(img, name)
		policy.Retention = hasProperty(r.plan.Nodes[0].Own, retentionCheck) // the default interval is five minutes
		for _, n := range r.world.Nodes() {
			tasks = append(tasks, r.ledger.Backlog(n.ID, n.Disk.Peek(), topic.ID, policy, dueMs)...)
		}
	}
	return tasks
}

// cleanupPolicy returns a topic's settings. Scenarios change the brokers' defaults only to clean sooner.
func cleanupPolicy(img *metaimage.Image, topic string) truth.Policy {
	text := func(name string) string {
		v, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}, name)
		return v.Value
	}
	number := func(name string, unset float64) float64 {
		if n, err := strconv.ParseFloat(text(name), 64); err == nil && n >= 0 {
			return n
		}
		return unset
	}
	policy, never := text("cleanup.policy"), math.Inf(1)
	return truth.Policy{
		Compact: strings.Contains(policy, "compact"), Delete: policy != "compact", DirtyRatio: number("min.cleanable.dirty.ratio", 0.5),
		LagMinMs: number("min.compaction.lag.ms", 0), LagMaxMs: number("max.compaction.lag.ms", never),
		RetentionMs: number("retention.ms", never), RetentionBytes: number("retention.bytes", never),
	}
}

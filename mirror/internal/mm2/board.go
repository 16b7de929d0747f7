package mm2

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

// The names of the activities whose failure stops all partitions, and of the measurement of the lag.
const (
	electionJob = "election"
	copyJob     = "copying"
	sourceJob   = "source"
	lagJob      = "lag"
)

// problem is the reason why a partition is not being copied.
type problem struct {
	state  mirrorinfo.State
	reason string
}

// board holds what the goroutines of a flow know about its health. It logs each change once.
type board struct {
	logger *slog.Logger

	mu       sync.Mutex
	all      []state.Partition // sorted and immutable; nil before the first refresh
	problems map[state.Partition]problem
	failures map[string]string // by activity
	lags     map[state.Partition]lag
}

func newBoard(logger *slog.Logger) *board {
	return &board{logger: logger, problems: map[state.Partition]problem{}, failures: map[string]string{}}
}

// report records the result of an activity.
func (b *board) report(job string, err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	b.mu.Lock()
	previous, failed := b.failures[job]
	if delete(b.failures, job); err != nil {
		b.failures[job] = err.Error()
	}
	b.mu.Unlock()
	if err != nil && err.Error() != previous {
		b.logger.Warn("an activity of the flow failed and will be retried", "activity", job, "error", err)
	} else if err == nil && failed {
		b.logger.Info("an activity of the flow has recovered", "activity", job)
	}
}

// flag records the problem of a partition. Transient problems often affect thousands of partitions
// and are logged only for the first.
func (b *board) flag(p state.Partition, to mirrorinfo.State, reason string) {
	b.mu.Lock()
	previous, first := b.problems[p], len(b.problems) == 0
	b.problems[p] = problem{to, reason}
	b.mu.Unlock()
	if to == mirrorinfo.Stopped && previous.reason != reason {
		b.logger.Error("a partition is stopped", "topic", p.Topic, "partition", p.Index, "reason", reason)
	} else if first {
		b.logger.Info("a partition is delayed", "topic", p.Topic, "partition", p.Index, "reason", reason)
	}
}

func (b *board) clear(p state.Partition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.problems, p)
}

func (b *board) setPartitions(all []state.Partition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.all = append([]state.Partition{}, all...)
	maps.DeleteFunc(b.problems, func(p state.Partition, _ problem) bool {
		_, found := slices.BinarySearchFunc(all, p, state.Partition.Compare)
		return !found
	})
}

func (b *board) partitions() []state.Partition {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.all
}

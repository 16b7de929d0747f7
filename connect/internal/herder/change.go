package herder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/worker"
)

// Error is an error with an HTTP status code.
type Error struct {
	Status  int
	Message string
}

func (e *Error) Error() string { return e.Message }

func httpError(status int, format string, args ...any) error {
	return &Error{status, fmt.Sprintf(format, args...)}
}

// errNotLeader reports that nothing was written because this worker has been fenced.
var errNotLeader = httpError(409, "Cannot complete request momentarily: another worker has become the leader")

// Known returns the named connector, or Kafka Connect's "not found" error.
func (h *Herder) Known(name string) (*Connector, error) {
	if c := h.Connector(name); c != nil {
		return c, nil
	}
	return nil, httpError(404, "Connector %s not found", name)
}

// write writes configuration records and returns when this worker has read them. If the write was
// fenced but this worker is still the group leader, it retries once.
func (h *Herder) write(ctx context.Context, entries ...journal.Entry) error {
	err := h.store(ctx, entries...)
	if errors.Is(err, errNotLeader) {
		if _, self := h.AwaitLeader(ctx); self {
			err = h.store(ctx, entries...)
		}
	}
	if err != nil {
		return err
	}
	return h.Configs.CatchUp(ctx)
}

// Put creates or updates a connector. target applies only to a new connector.
func (h *Herder) Put(ctx context.Context, name string, config map[string]string, target worker.State) (created bool, err error) {
	b, err := json.Marshal(properties{config})
	if err != nil {
		return false, err
	}
	var entries []journal.Entry
	if created = h.Connector(name) == nil; created && target != worker.Running {
		entries = append(entries, journal.Entry{Key: "target-state-" + name, Value: targetValue(target)}) // written first, so that the connector never starts
	}
	return created, h.write(ctx, append(entries, journal.Entry{Key: "connector-" + name, Value: b})...)
}

// Delete deletes a connector and its statuses. As in Kafka Connect, its offsets remain.
func (h *Herder) Delete(ctx context.Context, name string) error {
	c, err := h.Known(name)
	if err != nil {
		return err
	}
	tombstones := []journal.Entry{{Key: "connector-" + name}, {Key: "target-state-" + name}, {Key: "commit-" + name}}
	statuses := []journal.Entry{{Key: "status-connector-" + name}}
	for i := range c.Tasks {
		id := worker.TaskID{Connector: name, Task: i}
		tombstones, statuses = append(tombstones, journal.Entry{Key: "task-" + id.String()}), append(statuses, journal.Entry{Key: "status-task-" + id.String()})
	}
	for _, topic := range h.Topics(name) {
		statuses = append(statuses, journal.Entry{Key: "status-topic-" + topic + ":connector-" + name})
	}
	if err := h.write(ctx, tombstones...); err != nil {
		return err
	}
	return h.Statuses.Write(ctx, statuses...)
}

// SetTarget pauses, resumes or stops a connector.
func (h *Herder) SetTarget(ctx context.Context, name string, target worker.State) error {
	c, err := h.Known(name)
	if err != nil || c.Target == target {
		return err
	}
	entries := []journal.Entry{{Key: "target-state-" + name, Value: targetValue(target)}}
	if c.Target == worker.Stopped { // makes the leader regenerate the tasks
		b, err := json.Marshal(properties{c.Config})
		if err != nil {
			return err
		}
		entries = append(entries, journal.Entry{Key: "connector-" + name, Value: b})
	}
	return h.write(ctx, entries...)
}

// AskRestart writes a restart request, which every worker reads.
func (h *Herder) AskRestart(ctx context.Context, r Restart) error {
	c, err := h.Known(r.Connector)
	if err != nil {
		return err
	}
	if r.Task != nil && (*r.Task < 0 || *r.Task >= len(c.Tasks)) {
		return httpError(404, "Unknown task: %s-%d", r.Connector, *r.Task)
	}
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return h.write(ctx, journal.Entry{Key: "restart-connector-" + r.Connector, Value: b})
}

// Restart restarts the tasks on this worker that match a restart request.
func (h *Herder) Restart(r Restart) {
	for id := range h.Worker.Running() { //det:ok the tasks restart independently
		if id.Connector != r.Connector || r.Task != nil && *r.Task != id.Task || r.Task == nil && !r.IncludeTasks {
			continue
		}
		if r.OnlyFailed && h.TaskStatus(id).State != worker.Failed {
			continue
		}
		go func() {
			h.Report(id, worker.Restarting, "")
			h.Worker.Stop(id)
			h.wake()
		}()
	}
}

// isSink reports whether c is a sink connector.
func (h *Herder) isSink(c *Connector) bool {
	found, err := h.Worker.For(c.Config).Connectors.Find(c.Config["connector.class"])
	return err == nil && strings.EqualFold(string(found.Kind), "sink")
}

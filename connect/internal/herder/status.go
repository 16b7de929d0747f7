package herder

import (
	"context"
	"encoding/json"
	"time"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/worker"
)

// statusTimeout limits the write of a status record. A task continues if the write fails.
const statusTimeout = 10 * time.Second

func (h *Herder) writeStatus(key string, value any) {
	b, err := json.Marshal(value)
	if err != nil {
		h.Logger.Error("cannot encode a status", "key", key, "error", err)
		return
	}
	ctx, cancel := context.WithCancel(h.Life)
	defer cancel()
	go func() {
		h.Clock.Sleep(statusTimeout, ctx.Done())
		cancel()
	}()
	if err := h.Statuses.Write(ctx, journal.Entry{Key: key, Value: b}); err != nil {
		h.Logger.Warn("cannot write a status", "key", key, "error", err)
		return
	}
	h.TakeStatus([]byte(key), b, 0) // apply it immediately, so that this worker's API reports it
}

func (h *Herder) status(state worker.State, trace string) Status {
	s := Status{State: state, WorkerID: h.WorkerID(), Version: h.Version, Probation: h.Probation}
	if trace != "" {
		s.Trace = &trace
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rebalance != nil {
		s.Generation = h.rebalance.generation
	}
	return s
}

// TaskStatus returns the status of a task, as users see it.
func (h *Herder) TaskStatus(id worker.TaskID) Status { return h.shown(h.Store.TaskStatus(id)) }

// ConnectorStatus returns the status of a connector, as users see it.
func (h *Herder) ConnectorStatus(name string) Status { return h.shown(h.Store.ConnectorStatus(name)) }

// shown applies the probation to a stored status. The work of a worker that keeps crashing is restarting, not running.
func (h *Herder) shown(s Status) Status {
	if s.WorkerID == h.WorkerID() { // the process that crashed may have written it
		s.Probation = h.Probation
	}
	if s.State == worker.Running && s.Probation.Lasts(h.Clock.Wall()) {
		s.State = worker.Restarting
		s.Trace = new(s.Probation.Cause)
	}
	return s
}

// Report writes a task's state.
func (h *Herder) Report(id worker.TaskID, state worker.State, trace string) {
	h.writeStatus("status-task-"+id.String(), h.status(state, trace))
}

// reportConnector writes a connector's status if it has changed.
func (h *Herder) reportConnector(name string, state worker.State, trace string) {
	now, old := h.status(state, trace), h.Store.ConnectorStatus(name)
	sameProcess := now.WorkerID == old.WorkerID && now.Probation == old.Probation
	sameTrace := (now.Trace == nil) == (old.Trace == nil) && (now.Trace == nil || *now.Trace == *old.Trace)
	if now.State == old.State && sameProcess && sameTrace {
		return
	}
	h.writeStatus("status-connector-"+name, now)
}

// Topic records that a task uses a topic.
func (h *Herder) Topic(id worker.TaskID, topic string) {
	for _, known := range h.Topics(id.Connector) {
		if known == topic {
			return
		}
	}
	h.writeStatus("status-topic-"+topic+":connector-"+id.Connector, map[string]any{"topic": map[string]any{
		"name": topic, "connector": id.Connector, "task": id.Task, "discoverTimestamp": h.Clock.Wall(),
	}})
}

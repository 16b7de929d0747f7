package shard

import (
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file describes replicas and coordinators to the observer of a simulation. See Config.Probe.

// observeStep reports a step of the replica's state machine.
func (h *Handle) observeStep(r *replica.Ready) {
	var ops []probe.Op
	for i := range r.Ops {
		switch op := &r.Ops[i]; op.Kind {
		case seglog.OpAppend:
			ops = append(ops, probe.Op{Kind: probe.Append, Batches: op.Append.Data.Bytes})
		case seglog.OpTruncate:
			ops = append(ops, probe.Op{Kind: probe.Truncate, Offset: op.Offset})
		case seglog.OpRestartAt:
			ops = append(ops, probe.Op{Kind: probe.Restart, Offset: op.Offset})
		case seglog.OpExpire:
			ops = append(ops, probe.Op{Kind: probe.Expire, Offset: op.Offset, WallMs: h.shard.now.Wall})
		}
	}
	var joining []int32
	for _, e := range r.Events {
		if p, ok := e.(replica.ISRProposed); ok {
			joining = append(append(joining, p.Adding...), p.Whole...)
		}
	}
	state := h.machine.Inspect()
	state.Compacted, state.Dir = h.Settings().Compacted, h.Dir().Path()
	h.observer.Step(state, ops, joining)
}

// observeTick reports what a leader's high watermark is waiting for after a tick.
func (h *Handle) observeTick(now replica.Times) {
	if followers, ok := h.machine.InspectFollowers(now); ok {
		h.observer.Uncommitted(h.machine.MinISR(), followers)
	}
}

// observeCoordinator reports that the replica's coordinator is between two steps.
func (h *Handle) observeCoordinator(loaded bool) {
	if h.observer != nil && h.coord.runtime.State() == coord.Active {
		h.observer.Serving(loaded)
	}
}

// source implements probe.Source.
type source struct{ h *Handle }

func (s source) Producers() []probe.Producer {
	return replica.InspectProducers(s.h.machine.Producers().Entries())
}

func (s source) Epochs() []probe.Epoch { return replica.InspectEpochs(s.h.machine.Epochs()) }

func (s source) Coordinator() probe.Coordinator {
	if m, ok := s.h.coord.runtime.Machine().(probe.Inspector); ok {
		return m.Inspect()
	}
	return probe.Coordinator{}
}

func (s source) Clock() (wallMs, timersMs int64, running bool) {
	now := s.h.coord.shard.now
	return now.Wall, now.Mono.Sub(0).Milliseconds(), s.h.coord.Takes()
}

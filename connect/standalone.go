package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/distributed"
	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/client/kafkaclient/drill"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/service"
)

// ErrIdle ends a standalone run whose connectors have processed all data and have then been idle
// for Standalone.Idle.
var ErrIdle = errors.New("no more records to process")

// Standalone runs connectors in one process, without a worker group or the REST API. It stores
// offsets in the same topic as distributed workers, so a connector can later resume in distributed
// mode.
type Standalone struct {
	// Configs holds the connector configurations. Each must include a name.
	Configs []map[string]string
	// Idle stops the run after this long without a record, provided that all sources have reached
	// their end and all sinks have no lag. Zero disables it.
	Idle time.Duration
	// Progress is called periodically with the number of records that each connector has processed.
	Progress func(records map[string]int64)
	// Custom lists connectors that are available in addition to the built-in connectors and plugins.
	Custom []*sdk.Connector
}

const progressInterval = time.Second

// Service returns a service definition that runs the connectors.
func (s *Standalone) Service() service.Definition {
	def := Service()
	def.Port, def.Run = 0, s.run
	return def
}

func (s *Standalone) run(ctx context.Context, h *service.Host) error {
	set := h.Settings
	connectors, err := available(h, s.Custom)
	if err != nil {
		return err
	}
	client, err := h.Client()
	if err != nil {
		return err
	}
	if _, err := distributed.Reach(ctx, h, client); err != nil {
		return err
	}
	err = drill.Await(ctx, client, h.Clock, func() { h.Logger.Warn("this cluster is a drill, so the connectors are paused; " + drill.Remedy) })
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	offsets := worker.NewOffsets()
	offsetLog, err := journal.Open(ctx, journal.Config{
		Topic: set.Text("offset.storage.topic"), Partitions: int32(set.Number("offset.storage.partitions")), Replicas: int16(set.Number("offset.storage.replication.factor")),
		Client: h.Client, Clock: h.Clock, Logger: h.Logger, Health: h, Reloading: h.Reloading, Replaced: fail, Take: offsets.Take,
		Rest: journal.OffsetsRest,
	})
	if err != nil {
		return err
	}
	moved, last := map[string]*atomic.Int64{}, atomic.Int64{}
	for _, c := range s.Configs {
		moved[c["name"]] = &atomic.Int64{}
	}
	failed, down := make(chan error, 1), &failedTasks{reasons: map[worker.TaskID]string{}}
	user, _ := h.Login()
	w := worker.New(worker.Config{
		User: user, Connectors: connectors, Converters: distributed.Converters(set), Group: set.Text("group.id"), FlushInterval: set.Millis("offset.flush.interval.ms"),
		StopTime: set.Millis("task.shutdown.graceful.timeout.ms"), ExactlyOnce: strings.EqualFold(set.Text("exactly.once.source.support"), "enabled"), UntilEnd: s.Idle > 0,
		Standalone: true,
	}, worker.Edges{
		Life: h.Life, Client: h.Client, CloseClient: h.CloseClient, Clock: h.Clock, Logger: h.Logger,
		Memory: h.Memory, Decompressor: h.Decompressor,
		// Converters call the registry directly, like the other services.
		HTTP: httpclient.WithoutProxy(h.AnonymousHTTP()), CertifiedHTTP: httpclient.WithoutProxy(h.HTTP()),
		Secrets: distributed.Secrets(h, false), // only the user of the command configures its connectors
		Offsets: offsets, OffsetLog: offsetLog, Topic: func(worker.TaskID, string) {},
		Report: func(id worker.TaskID, state worker.State, trace string) {
			down.report(id, state, trace)
			last.Store(int64(h.Clock.Mono())) // a task that has just started is not idle
		},
		GaveUp: func(id worker.TaskID, trace string) {
			select {
			case failed <- fmt.Errorf("connector %s: %s", id.Connector, trace):
			default:
			}
		},
		Moved: func(id worker.TaskID, records int) {
			if records > 0 {
				moved[id.Connector].Add(int64(records))
				last.Store(int64(h.Clock.Mono()))
			}
		},
	})
	reading, stop := context.WithCancel(h.Life)
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	all.Go(func() { offsetLog.Run(reading) })
	if err := s.start(ctx, h, w); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer w.StopAll()
	h.Ready()
	for {
		select {
		case err := <-failed:
			return err
		default:
		}
		running := h.Clock.Sleep(progressInterval, ctx.Done())
		if s.Progress != nil {
			counts := make(map[string]int64, len(moved))
			for name, n := range moved { //det:ok copies into a map
				counts[name] = n.Load()
			}
			s.Progress(counts)
		}
		if !running {
			return context.Cause(ctx)
		}
		if s.Idle > 0 && h.Clock.Mono().Sub(clock.Mono(last.Load())) > s.Idle {
			if err := s.idleResult(ctx, h, w, down); err != nil {
				return err
			}
		}
	}
}

// idleResult returns the error with which an idle run ends, or nil if records remain to be
// processed.
func (s *Standalone) idleResult(ctx context.Context, h *service.Host, w *worker.Worker, down *failedTasks) error {
	if err := down.first(); err != nil {
		return err
	}
	ended, err := w.AtEnd(ctx)
	if err != nil && ctx.Err() == nil {
		h.Logger.Warn("cannot determine whether more records remain", "error", err)
	}
	if !ended {
		return nil
	}
	return ErrIdle
}

// failedTasks tracks the tasks that have failed and have not restarted yet.
type failedTasks struct {
	mu      sync.Mutex
	reasons map[worker.TaskID]string
}

func (d *failedTasks) report(id worker.TaskID, state worker.State, trace string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch state {
	case worker.Failed:
		d.reasons[id], _, _ = strings.Cut(trace, "\n")
	case worker.Running, worker.Restarting:
		delete(d.reasons, id)
	}
}

// first returns the error of one failed task, or nil if all tasks are running.
func (d *failedTasks) first() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, reason := range d.reasons { //det:ok any failure may be reported
		return fmt.Errorf("connector %s: %s", id.Connector, reason)
	}
	return nil
}

func (s *Standalone) start(ctx context.Context, h *service.Host, w *worker.Worker) error {
	seen := map[string]bool{}
	for _, config := range s.Configs {
		name := config["name"]
		if seen[name] {
			return fmt.Errorf("two connectors are named %s", name)
		}
		seen[name] = true
		v := w.Validate(ctx, config)
		if v.Errors > 0 {
			text := fmt.Sprintf("connector %s cannot run:", name)
			for _, p := range v.Problems {
				text += "\n  " + p.Key + ": " + p.Text
			}
			return errors.New(text)
		}
		v.LogWarnings(h.Logger, name)
		tasks, err := w.Divide(ctx, config)
		if err != nil {
			return fmt.Errorf("connector %s: %w", name, err)
		}
		for i, task := range tasks {
			w.Start(worker.TaskID{Connector: name, Task: i}, task)
		}
	}
	return nil
}

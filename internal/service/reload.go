package service

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// reloadBackoff is the delay before a service runs again. It gives all brokers time to learn of the new topic.
const reloadBackoff = 500 * time.Millisecond

// runService calls Definition.Run, and calls it again whenever a state topic was replaced. The HTTP server
// keeps its addresses, and responds with status 503 in between. See docs/adr/0081-reload-state.md.
func (h *Host) runService(ctx context.Context) error {
	for reloading := false; ; reloading = true {
		err := h.runOnce(ctx, reloading)
		if !errors.Is(err, statetopic.ErrReplaced) {
			return err
		}
		h.httpServer.suspend(err)
		h.Logger.Warn("reloading the state", "error", err)
		if !h.Clock.Sleep(reloadBackoff, ctx.Done()) {
			return nil
		}
	}
}

// runOnce runs the service with a Host whose Kafka clients and collectors end with the run.
func (h *Host) runOnce(ctx context.Context, reloading bool) error {
	collectors := &scopedRegisterer{Registerer: h.Metrics}
	defer collectors.unregisterAll()
	run := *h
	run.Reloading = reloading
	run.Metrics, run.clients = collectors, &clients{security: h.clients.security}
	defer run.clients.close(h.Clock)
	ctx, run.fail = context.WithCancelCause(ctx)
	defer run.fail(nil)
	err := h.def.Run(ctx, &run)
	if cause := context.Cause(ctx); errors.Is(cause, clusterlevel.ErrTooOld) {
		return cause
	}
	return err
}

// scopedRegisterer is a Registerer that remembers its collectors.
type scopedRegisterer struct {
	prometheus.Registerer
	mu         sync.Mutex
	registered []prometheus.Collector
}

// Register implements prometheus.Registerer.
func (s *scopedRegisterer) Register(c prometheus.Collector) error {
	err := s.Registerer.Register(c)
	if err == nil {
		s.remember(c)
	}
	return err
}

// MustRegister implements prometheus.Registerer.
func (s *scopedRegisterer) MustRegister(all ...prometheus.Collector) {
	s.Registerer.MustRegister(all...)
	s.remember(all...)
}

func (s *scopedRegisterer) remember(all ...prometheus.Collector) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.registered = append(s.registered, all...)
}

func (s *scopedRegisterer) unregisterAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.registered {
		s.Unregister(c)
	}
}

// revocable is a handler whose requests can be canceled without closing the HTTP server.
type revocable struct {
	next    http.Handler
	revoked context.Context
	cancel  context.CancelFunc

	mu     sync.Mutex // orders the start of a request and revoke
	active sync.WaitGroup
}

func newRevocable(next http.Handler) *revocable {
	v := &revocable{next: next}
	v.revoked, v.cancel = context.WithCancel(context.Background())
	return v
}

func (v *revocable) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !v.admit() {
		refuseUnready(w, "reloading the state")
		return
	}
	defer v.active.Done()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(v.revoked, cancel)()
	inner := r.WithContext(ctx)
	defer func() { r.Pattern = inner.Pattern }() // also after a panic, for the audit log
	v.next.ServeHTTP(w, inner)
}

func (v *revocable) admit() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.revoked.Err() != nil {
		return false
	}
	v.active.Add(1)
	return true
}

// revoke cancels the requests in progress, and waits for them as long as a stopping service does.
func (v *revocable) revoke(h *Host) {
	v.mu.Lock()
	v.cancel()
	v.mu.Unlock()
	ctx, cancel := timeout.Context(h.Life, h.Clock, h.Settings.Millis("moldau.http.stop.ms"))
	go func() {
		v.active.Wait()
		cancel()
	}()
	<-ctx.Done()
}

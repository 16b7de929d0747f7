package identity

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Monitor is the Prometheus collector for the credentials of a process. It travels in a context,
// because the code that needs credentials is opened through public interfaces.
type Monitor struct {
	logger             *slog.Logger
	failing, remaining *prometheus.Desc

	mu     sync.Mutex
	owners map[*owner]bool
}

// owner is a user of credentials, such as the object store or a task of a connector.
type owner struct {
	monitor *Monitor
	name    string
	parts   map[string]state // guarded by monitor.mu
}

// state is the last result for a credential.
type state struct {
	err     error
	expires time.Time // zero while the credential is being renewed
	poll    func()    // may be nil
}

type (
	monitorKey struct{}
	ownerKey   struct{}
)

// WithMonitor returns a context with a new monitor.
func WithMonitor(ctx context.Context, logger *slog.Logger) (context.Context, *Monitor) {
	labels := []string{"owner"}
	m := &Monitor{
		logger: logger, owners: map[*owner]bool{},
		failing:   prometheus.NewDesc("moldau_credential_failing", "1 if the last attempt to obtain, renew or check a credential failed.", labels, nil),
		remaining: prometheus.NewDesc("moldau_credential_remaining_seconds", "Time until a credential expires that the process cannot renew.", labels, nil),
	}
	return context.WithValue(ctx, monitorKey{}, m), m
}

// WithOwner returns a context whose credentials are monitored under a name, until release is called.
// It has no effect if ctx has no monitor.
func WithOwner(ctx context.Context, name string) (owned context.Context, release func()) {
	m, ok := ctx.Value(monitorKey{}).(*Monitor)
	if !ok {
		return ctx, func() {}
	}
	o := &owner{monitor: m, name: strings.ToValidUTF8(name, "?"), parts: map[string]state{}}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.owners[o] = true
	return context.WithValue(ctx, ownerKey{}, o), func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.owners, o)
	}
}

// Report records the state of a credential that no Source holds. It replaces the owner's last report
// for the same part. expires is zero unless the credential will expire without an operator's action.
func Report(ctx context.Context, part string, expires time.Time, err error) {
	report(ctx, part, state{err: err, expires: expires})
}

func report(ctx context.Context, part string, current state) {
	o, ok := ctx.Value(ownerKey{}).(*owner)
	if !ok {
		return
	}
	m := o.monitor
	m.mu.Lock()
	before, known := o.parts[part]
	o.parts[part] = current
	m.mu.Unlock()
	switch {
	case !known && current.poll != nil: // the caller of Get reports the first result
	case current.err != nil && (before.err == nil || Temporary(before.err) != Temporary(current.err)):
		m.logger.Warn("a credential is failing", "owner", o.name, "error", current.err)
	case current.err == nil && before.err != nil:
		m.logger.Info("a credential works again", "owner", o.name)
	}
}

// Describe implements prometheus.Collector.
func (m *Monitor) Describe(out chan<- *prometheus.Desc) {
	out <- m.failing
	out <- m.remaining
}

// Collect implements prometheus.Collector. It starts the renewals that are due, without waiting for them.
func (m *Monitor) Collect(out chan<- prometheus.Metric) {
	for name, states := range m.states() { //det:ok the registry sorts the series
		var failing float64
		var expires time.Time
		for _, s := range states {
			if s.err != nil {
				failing = 1
			}
			expires = Earliest(expires, s.expires)
			if s.poll != nil {
				s.poll()
			}
		}
		out <- prometheus.MustNewConstMetric(m.failing, prometheus.GaugeValue, failing, name)
		if !expires.IsZero() {
			out <- prometheus.MustNewConstMetric(m.remaining, prometheus.GaugeValue, max(time.Until(expires).Seconds(), 0), name)
		}
	}
}

// states returns the states by the name of their owner.
func (m *Monitor) states() map[string][]state {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[string][]state{}
	for o := range m.owners { //det:ok only the worst state counts
		for _, s := range o.parts { //det:ok as above
			all[o.name] = append(all[o.name], s)
		}
	}
	return all
}

// Earliest returns the earlier of two times. The zero time means "never".
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

package tenancy

import (
	"maps"
	"time"

	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

const (
	// burst is how much of its rates a tenant can save up.
	burst = time.Second
	// rateMemory is the period over which a rate is averaged.
	rateMemory = 2 * time.Second
)

// Meter counts what tenants use on one broker, and enforces the broker's part of their limits. The
// zero value is ready for use.
type Meter struct {
	accounts  map[string]*account
	others    Report // the sum over the other brokers
	brokers   int    // the number of brokers that share the rates
	sampledAt clock.Mono
}

// account is the local state of one tenant.
type account struct {
	storage          storage
	connections      int64
	produce, consume flow
	opened           quota.Bucket
	rejected         Rejected
}

// flow is the traffic in one direction.
type flow struct {
	bucket         quota.Bucket
	limit          int64  // the limit under which the bucket was filled
	total, sampled uint64 // bytes until now and until the last sample
	rate           float64
	throttled      time.Duration
}

// Rejected counts what a broker has rejected because of a tenant's limits.
type Rejected struct{ Batches, Connections uint64 }

// Local is a tenant's usage of one broker, with the counters for metrics.
type Local struct {
	Usage
	Produced, Consumed                 uint64 // bytes
	ProduceThrottled, ConsumeThrottled time.Duration
	Rejected                           Rejected
}

func (m *Meter) account(name string) *account {
	a := m.accounts[name]
	if a == nil {
		if m.accounts == nil {
			m.accounts = map[string]*account{}
		}
		a = &account{}
		m.accounts[name] = a
	}
	return a
}

// Produce charges a batch to the owner of its topic. It returns the client's throttle time, and
// whether the tenant has room to store the batch. A rejected batch also counts against the rate.
func (m *Meter) Produce(t *tenant.Tenant, bytes int, now clock.Mono) (wait time.Duration, admitted bool) {
	a := m.account(t.Name)
	wait = a.produce.charge(bytes, t.ProduceRate, m.share(t.ProduceRate, &a.produce, m.others[t.Name].ProduceRate), now)
	if t.MaxBytes > 0 && a.storage.total() >= t.MaxBytes {
		a.rejected.Batches++
		return wait, false
	}
	a.storage.local.Bytes += int64(bytes)
	return wait, true
}

// ConsumeShare returns this broker's part of a tenant's consume rate, or 0 if there is no limit.
func (m *Meter) ConsumeShare(t *tenant.Tenant) float64 {
	return m.share(t.ConsumeRate, &m.account(t.Name).consume, m.others[t.Name].ConsumeRate)
}

// Consume charges a fetch response to a member's tenant and returns the client's throttle time.
func (m *Meter) Consume(t *tenant.Tenant, bytes int, now clock.Mono) time.Duration {
	return m.account(t.Name).consume.charge(bytes, t.ConsumeRate, m.ConsumeShare(t), now)
}

// share returns this broker's part of a rate limit. The parts are proportional to the brokers'
// recent rates, so they add up to the limit when the tenant reaches it. A broker claims at least an
// even part, so that new traffic displaces the traffic of the other brokers.
func (m *Meter) share(limit int64, f *flow, others int64) float64 {
	if limit == 0 {
		return 0
	}
	claim := max(f.rate, float64(limit)/float64(max(m.brokers, 1)))
	return float64(limit) * claim / (claim + float64(others))
}

// charge counts bytes against this broker's share of a limit. A new limit clears the debt.
func (f *flow) charge(bytes int, limit int64, share float64, now clock.Mono) time.Duration {
	f.total += uint64(bytes)
	if limit != f.limit {
		f.bucket, f.limit = quota.Bucket{}, limit
	}
	if limit == 0 {
		return 0
	}
	wait := f.bucket.Take(float64(bytes), share, burst, now)
	f.throttled += wait
	return wait
}

// connectWaitMax is the longest delay of a new connection. Clients allow ten seconds for the setup.
const connectWaitMax = 5 * time.Second

// Connect admits a new connection of a member, which must then wait for the returned time. The
// caller must call Disconnect if the connection was admitted.
func (m *Meter) Connect(t *tenant.Tenant, now clock.Mono) (wait time.Duration, admitted bool) {
	a := m.account(t.Name)
	if t.MaxConnections > 0 && a.connections+m.others[t.Name].Connections >= t.MaxConnections || a.opened.Debt(now) > connectWaitMax {
		a.rejected.Connections++
		return 0, false
	}
	a.connections++
	return a.opened.Take(1, float64(t.ConnectionRate), burst, now), true
}

// Adopt counts an open connection whose principal has become a member. The caller must call
// Disconnect.
func (m *Meter) Adopt(name string) { m.account(name).connections++ }

// Disconnect stops counting a connection.
func (m *Meter) Disconnect(name string) { m.account(name).connections-- }

// Sample updates the rates, replaces the estimated log sizes with measured ones, and returns the
// report for the controller. measured has an entry for each tenant. admitted is the result of
// Estimates from before the measurement began.
func (m *Meter) Sample(set *Set, measured map[string]*Measurement, admitted map[string]int64, brokers int, now clock.Mono) Report {
	elapsed := now.Sub(m.sampledAt)
	m.sampledAt, m.brokers = now, brokers
	maps.DeleteFunc(m.accounts, func(name string, a *account) bool { return set.Named(name) == nil && a.connections == 0 })
	report := Report{}
	for _, t := range set.All() {
		a := m.account(t.Name)
		a.storage.measured(*measured[t.Name], admitted[t.Name])
		a.storage.settle(m.others[t.Name], now)
		a.produce.sample(elapsed)
		a.consume.sample(elapsed)
		if u := m.Local(t.Name).Usage; u != (Usage{}) {
			report[t.Name] = u
		}
	}
	return report
}

// Estimates returns the current estimates of the tenants' log sizes. See Sample.
func (m *Meter) Estimates() map[string]int64 {
	estimates := make(map[string]int64, len(m.accounts))
	for name, a := range m.accounts { //det:ok the result is a map
		estimates[name] = a.storage.local.Bytes
	}
	return estimates
}

func (f *flow) sample(elapsed time.Duration) {
	if elapsed > 0 {
		weight := min(elapsed.Seconds()/rateMemory.Seconds(), 1)
		f.rate += weight * (float64(f.total-f.sampled)/elapsed.Seconds() - f.rate)
		f.sampled = f.total
	}
}

// SetOthers stores the sum of the other brokers' reports.
func (m *Meter) SetOthers(others Report, now clock.Mono) {
	m.others = others
	for name, a := range m.accounts { //det:ok each entry is independent
		a.storage.settle(others[name], now)
	}
}

// Local returns a tenant's usage of this broker.
func (m *Meter) Local(name string) Local {
	a := m.account(name)
	return Local{
		Usage: Usage{
			Bytes: a.storage.local.Bytes, Cover: a.storage.local.Cover, Connections: a.connections,
			ProduceRate: int64(a.produce.rate), ConsumeRate: int64(a.consume.rate),
		},
		Produced: a.produce.total, Consumed: a.consume.total,
		ProduceThrottled: a.produce.throttled, ConsumeThrottled: a.consume.throttled, Rejected: a.rejected,
	}
}

// Total returns a tenant's usage of the whole cluster.
func (m *Meter) Total(name string) Usage {
	u := m.Local(name).Plus(m.others[name])
	u.Bytes = m.account(name).storage.total()
	return u
}

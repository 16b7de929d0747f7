package broker

import (
	"sync"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/policy/tenancy"
)

// usageInterval is the pause between two measurements of the tenants' usage.
const usageInterval = 500 * time.Millisecond

// pendingUsage holds the latest usage report until the active controller has responded to it.
type pendingUsage struct {
	mu     sync.Mutex
	report []byte
}

func (p *pendingUsage) load() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.report
}

func (p *pendingUsage) store(report []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report = report
}

// usageLoop measures the tenants' usage periodically. It sleeps while the cluster has no tenants.
func (b *Broker) usageLoop() {
	sub := b.holder.Subscribe()
	defer sub.Close()
	for {
		for !hasTenants(b.holder.Load()) {
			select {
			case <-sub.Wake():
			case <-b.stop:
				return
			}
		}
		b.measureUsage()
		if !b.cfg.Clock.Sleep(usageInterval, b.stop) {
			return
		}
	}
}

func hasTenants(img *metaimage.Image) bool {
	for key := range img.ConfigsOfType(metaimage.ResourceTenant) {
		if key.Name != "" {
			return true
		}
	}
	return false
}

// measureUsage measures the logs that this broker leads, and prepares a report for the controller.
func (b *Broker) measureUsage() {
	manager := b.manager.Load()
	img := manager.Image()
	set := b.tenants.At(img)
	var estimates map[string]int64
	b.tenants.WithMeter(func(m *tenancy.Meter) { estimates = m.Estimates() })
	var owned []*shard.Handle
	for _, h := range manager.Handles() {
		if set.Owner(h.Topic) != nil {
			owned = append(owned, h)
		}
	}
	measured := map[string]*tenancy.Measurement{}
	for _, t := range set.All() {
		measured[t.Name] = tenancy.NewMeasurement(img, t)
	}
	for h, status := range shard.Statuses(owned) {
		if status.Leader {
			measured[set.Owner(h.Topic).Name].Add(h.ID, status.ReadableBytes)
		}
	}
	var report tenancy.Report
	now := b.cfg.Clock.Mono()
	b.tenants.WithMeter(func(m *tenancy.Meter) {
		report = m.Sample(set, measured, estimates, img.NumBrokers(), now)
	})
	b.pendingUsage.store(report.Encode())
}

// receiveUsage stores the usage of the other brokers, with which the controller responded.
func (b *Broker) receiveUsage(encoded []byte) {
	if others, err := tenancy.DecodeReport(encoded); err == nil { // otherwise the next heartbeat asks again
		b.pendingUsage.store(nil)
		now := b.cfg.Clock.Mono()
		b.tenants.WithMeter(func(m *tenancy.Meter) { m.SetOthers(others, now) })
	}
}

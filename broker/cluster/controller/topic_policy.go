package controller

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/policy/tenancy"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// This file enforces topic policies and the tenants' limits on partitions. A rule is checked when
// the value that it restricts changes, so a topic that is older than a rule keeps working.

// violation returns the error for a topic that breaks a policy, or nil if all reasons are nil.
func (x *decisionBuilder) violation(topic string, reasons ...error) *apiError {
	reason := cmp.Or(reasons...)
	if reason == nil {
		return nil
	}
	if t := x.m.tenantsAt(x.img).Owner(topic); t != nil {
		return apiErrorf(kafka.ErrPolicyViolation, "Topic %s violates the topic policy for tenant %s: %v.", topic, t.Name, reason)
	}
	return apiErrorf(kafka.ErrPolicyViolation, "Topic %s violates the topic policy of the cluster: %v.", topic, reason)
}

// checkNewTopic checks a new topic against its policy.
func (x *decisionBuilder) checkNewTopic(name string, partitions, factor int, settings TopicSettings) *apiError {
	p := x.m.tenantsAt(x.img).Policy(name)
	if rejected := x.violation(name, p.CheckName(name), p.CheckPartitions(partitions), p.CheckReplication(factor)); rejected != nil {
		return rejected
	}
	return x.checkRetention(name, nil, settings)
}

// checkGrowth checks a topic's new number of partitions against its policy.
func (x *decisionBuilder) checkGrowth(name string, partitions int) *apiError {
	return x.violation(name, x.m.tenantsAt(x.img).Policy(name).CheckPartitions(partitions))
}

// checkNewFactor checks a partition's new replication factor against its topic's policy.
func (x *decisionBuilder) checkNewFactor(name string, before, after int) *apiError {
	if before == after {
		return nil
	}
	return x.violation(name, x.m.tenantsAt(x.img).Policy(name).CheckReplication(after))
}

// checkRetention checks a topic's effective retention against its policy. before is nil for a new
// topic.
func (x *decisionBuilder) checkRetention(name string, before *TopicSettings, after TopicSettings) *apiError {
	p := x.m.tenantsAt(x.img).Policy(name)
	if p.RetentionMs == (tenant.Range{}) {
		return nil
	}
	next := x.retentionOf(after)
	if next.compactedOnly || before != nil && x.retentionOf(*before) == next {
		return nil
	}
	return x.violation(name, p.CheckRetention(next.ms))
}

// retention is how long a topic keeps its records. A topic that is only compacted holds state
// instead of events, and has no retention time.
type retention struct {
	ms            int64 // negative for unlimited
	compactedOnly bool
}

func (x *decisionBuilder) retentionOf(settings TopicSettings) (r retention) {
	var cleanup string
	for _, d := range x.m.cfg.Configs.DescribeTopic(settings) {
		switch {
		case d.Value == nil:
		case d.Name == "retention.ms":
			r.ms, _ = strconv.ParseInt(strings.TrimSpace(*d.Value), 10, 64) // validated before
		case d.Name == "cleanup.policy":
			cleanup = *d.Value
		}
	}
	if !strings.Contains(cleanup, "delete") {
		return retention{ms: -1, compactedOnly: strings.Contains(cleanup, "compact")}
	}
	return r
}

// addPartitions charges new partitions to the tenant that owns the topic and to the client's
// mutation quota, or rejects them.
func (x *decisionBuilder) addPartitions(topic string, n int) *apiError {
	t := x.m.tenantsAt(x.img).Owner(topic)
	if t == nil {
		return x.m.mutations.take(n)
	}
	used, counted := x.tenantPartitions[t.Name]
	if !counted {
		_, used = tenancy.Count(x.img, t)
	}
	if t.MaxPartitions > 0 && int64(used+n) > t.MaxPartitions {
		return apiErrorf(kafka.ErrPolicyViolation, "Tenant %s has %d partitions, and %d more would exceed its limit of %d.", t.Name, used, n, t.MaxPartitions)
	}
	if rejected := x.m.mutations.takeWithTenant(t, n); rejected != nil {
		return rejected
	}
	if x.tenantPartitions == nil {
		x.tenantPartitions = map[string]int{}
	}
	x.tenantPartitions[t.Name] = used + n
	return nil
}

// removePartitions is like addPartitions, for a deleted topic. A tenant can always delete topics,
// but the deletion delays its next creation.
func (m *Machine) removePartitions(topic string, n int) *apiError {
	rejected := m.mutations.take(n)
	if t := m.tenantsAt(m.img).Owner(topic); t != nil && rejected == nil {
		m.mutations.chargeTenant(t, n)
	}
	return rejected
}

// takeWithTenant is like take, but also enforces a tenant's mutation rate.
func (m *mutations) takeWithTenant(t *tenant.Tenant, partitions int) *apiError {
	bucket := m.tenants[t.Name]
	if debt := bucket.Debt(m.now); debt > 0 {
		m.wait = debt
		return apiErrorf(kafka.ErrThrottlingQuotaExceeded, "Tenant %s has exceeded its rate of %d created or deleted partitions per second. Retry in %s.",
			t.Name, t.MutationRate, debt.Truncate(time.Second)+time.Second)
	}
	if rejected := m.take(partitions); rejected != nil {
		return rejected
	}
	m.chargeTenant(t, partitions)
	return nil
}

// tenantBurstMin is the number of partitions that any tenant can create without waiting. A tenant
// with a higher limit on partitions can create all of those.
const tenantBurstMin = 200

func (m *mutations) chargeTenant(t *tenant.Tenant, partitions int) {
	if m.validateOnly {
		return
	}
	if m.tenants == nil || len(m.tenants) > 2*tenantsMax { // forget deleted tenants
		m.tenants = map[string]quota.Bucket{}
	}
	rate := float64(t.MutationRate)
	burst := time.Duration(min(float64(max(t.MaxPartitions, tenantBurstMin))/rate, time.Hour.Seconds()) * float64(time.Second))
	bucket := m.tenants[t.Name]
	bucket.Take(float64(partitions), rate, burst, m.now)
	m.tenants[t.Name] = bucket
}

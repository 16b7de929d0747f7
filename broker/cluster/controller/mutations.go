package controller

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/clock"
)

// mutationBurst is how much unused quota a client can accumulate. It corresponds to Kafka's
// controller.quota.window.num windows of one second.
const mutationBurst = 11 * time.Second

// mutations enforces the quota on created and deleted partitions (KIP-599). A request over the
// quota is rejected if its version supports the throttling error. An older request is executed, and
// the client is throttled.
type mutations struct {
	limits   *quota.Limits
	accounts quota.Accounts
	tenants  map[string]quota.Bucket // by tenant name

	// State of the current request.
	now          clock.Mono
	account      quota.Account
	limit        float64 // 0 means unlimited
	strict       bool
	wait         time.Duration
	validateOnly bool
}

func newMutations() mutations { return mutations{accounts: quota.NewAccounts(mutationBurst)} }

// begin looks up the quota that applies to a request.
func (m *mutations) begin(img *metaimage.Image, t Times, by *quota.Payer, req kmsg.Request) {
	m.limit, m.wait, m.now, m.validateOnly = 0, 0, t.Mono, false
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		m.strict, m.validateOnly = r.Version >= 6, r.ValidateOnly
	case *kmsg.DeleteTopicsRequest:
		m.strict = r.Version >= 5
	case *kmsg.CreatePartitionsRequest:
		m.strict, m.validateOnly = r.Version >= 3, r.ValidateOnly
	default:
		return
	}
	if by == nil {
		return
	}
	m.limits = m.limits.At(img)
	if limit, account, ok := m.limits.Find(quota.Mutation, *by); ok {
		m.limit, m.account = limit, account
	}
}

// take charges created or deleted partitions to the quota, or rejects them. A client may exceed its
// quota once, by any number of partitions, and must then wait until the debt is paid.
func (m *mutations) take(partitions int) *apiError {
	if m.limit <= 0 {
		return nil
	}
	if m.strict {
		if debt := m.accounts.Debt(m.account, m.now); debt > 0 {
			m.wait = debt
			return apiErrorf(kafka.ErrThrottlingQuotaExceeded, "The throttling quota has been exceeded.")
		}
	}
	debt := m.accounts.Take(m.account, float64(partitions), m.limit, m.now)
	if !m.strict {
		m.wait = debt
	}
	return nil
}

// end sets the throttle time in the reply.
func (m *mutations) end(reply kmsg.Response) {
	if t, ok := reply.(kmsg.SetThrottleResponse); ok && m.wait > 0 {
		t.SetThrottle(int32(m.wait.Milliseconds()))
	}
}

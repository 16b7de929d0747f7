package access

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/tenancy"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// Tenants holds a broker's view of the tenants and their usage. It is safe for concurrent use, and
// the zero value is ready for use.
type Tenants struct {
	set atomic.Pointer[tenancy.Set]

	mu    sync.Mutex
	meter tenancy.Meter
}

// At returns the tenants of an image and caches the result.
func (ts *Tenants) At(img *metaimage.Image) *tenancy.Set {
	cached := ts.set.Load()
	set := cached.At(img)
	if set != cached {
		ts.set.Store(set)
	}
	return set
}

// WithMeter calls f with exclusive access to the meter. f must not block or read the clock.
func (ts *Tenants) WithMeter(f func(*tenancy.Meter)) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	f(&ts.meter)
}

// isMember reports whether the caller is a member of the named tenant.
func (r *Permissions) isMember(name string) bool {
	members, _ := r.img.Config(metaimage.Resource{Type: metaimage.ResourceTenant, Name: name}, tenant.Members)
	list, _ := tenant.ParseMembers(members.Value) // validated by the controller
	return slices.Contains(list, r.who.Principal)
}

// isMemberOfAny reports whether the caller is a member of some tenant.
func (r *Permissions) isMemberOfAny() bool {
	for key := range r.img.ConfigsOfType(metaimage.ResourceTenant) {
		if key.Key == tenant.Members && r.isMember(key.Name) {
			return true
		}
	}
	return false
}

// mayTenant authorizes an operation on a tenant. Members may describe their tenant. A change also
// changes ACLs, so it requires the same permission as CreateAcls.
func (r *Permissions) mayTenant(op acl.Operation, name string) bool {
	if op == acl.DescribeConfigs {
		return r.MayCluster(op) || r.isMember(name)
	}
	return r.MayCluster(op) && r.MayCluster(acl.Alter)
}

// TenantLimiter enforces the tenants' limits on connections, storage and traffic.
type TenantLimiter struct {
	Tenants *Tenants
	Access  *Access // may be nil
	Clock   clock.Clock
	Image   func() *metaimage.Image
}

// rejectedConnectionDelay slows down a client that reconnects as soon as it is rejected.
const rejectedConnectionDelay = 500 * time.Millisecond

// AdmitMember counts an authenticated connection against the tenant of its principal. It delays or
// rejects a new connection that exceeds the tenant's limits. Changes to a tenant never close an
// admitted connection.
func (l *TenantLimiter) AdmitMember(req *server.Request) error {
	c, img := req.Conn, l.Image()
	if c.Unproven || c.Trusted {
		return nil
	}
	isNew := !c.Admitted
	c.Admitted = true
	t := l.Tenants.At(img).Of(c.Principal)
	if t != nil && t.Name != c.Tenant && l.Access.Enabled() && l.Access.MayAct(c.Caller(), img) {
		t = nil // replication must not depend on a tenant's limits
	}
	if t == nil || t.Name != c.Tenant {
		l.ReleaseMember(c)
	}
	if t == nil || t.Name == c.Tenant {
		return nil
	}
	wait, admitted, now := time.Duration(0), true, l.Clock.Mono()
	l.Tenants.WithMeter(func(m *tenancy.Meter) {
		if isNew {
			wait, admitted = m.Connect(t, now)
		} else {
			m.Adopt(t.Name)
		}
	})
	if !admitted {
		l.Clock.Sleep(rejectedConnectionDelay, c.Closed())
		return server.Refused{Text: fmt.Sprintf("tenant %s has reached its limit of connections or of new connections per second", t.Name)}
	}
	c.Tenant = t.Name
	if wait > 0 {
		defer req.Waited(req.Now())
		l.Clock.Sleep(wait, c.Closed())
	}
	return nil
}

// ReleaseMember stops counting a connection against its tenant.
func (l *TenantLimiter) ReleaseMember(c *server.Conn) {
	if c.Tenant != "" {
		l.Tenants.WithMeter(func(m *tenancy.Meter) { m.Disconnect(c.Tenant) })
		c.Tenant = ""
	}
}

// Charge is the result of charging a batch to a tenant.
type Charge struct {
	// Wait is how far the tenant is above its produce rate.
	Wait           time.Duration
	ThrottleMillis int32
	// Rejection is the error message if the tenant has no room for the batch.
	Rejection string
}

// ChargeOwner charges a client's batch to the tenant that owns its topic, and throttles the connection.
func (l *TenantLimiter) ChargeOwner(conn *server.Conn, img *metaimage.Image, topic string, bytes int) (c Charge) {
	t := l.Tenants.At(img).Owner(topic)
	if t == nil {
		return c
	}
	admitted, now := false, l.Clock.Mono()
	l.Tenants.WithMeter(func(m *tenancy.Meter) { c.Wait, admitted = m.Produce(t, bytes, now) })
	c.ThrottleMillis = l.pauseTenant(conn, t, c.Wait)
	if !admitted {
		c.Rejection = storageFullText(t)
	}
	return c
}

// ChargeOwnBatch is like ChargeOwner, for a batch that this broker has built. The batch counts
// against the tenant's produce rate, but is not delayed.
func (l *TenantLimiter) ChargeOwnBatch(topic string, bytes int) error {
	t := l.Tenants.At(l.Image()).Owner(topic)
	if t == nil {
		return nil
	}
	admitted, now := false, l.Clock.Mono()
	l.Tenants.WithMeter(func(m *tenancy.Meter) { _, admitted = m.Produce(t, bytes, now) })
	if !admitted {
		return fmt.Errorf("%w: %s", kafka.ErrPolicyViolation, storageFullText(t))
	}
	return nil
}

func storageFullText(t *tenant.Tenant) string {
	return fmt.Sprintf("tenant %s has reached its storage limit of %d bytes: delete records or topics, or raise the limit", t.Name, t.MaxBytes)
}

// LimitMemberFetch limits a member's fetch to a part of its tenant's consume rate. One batch is
// always allowed. It returns the tenant, or nil if the client is not a member.
func (l *TenantLimiter) LimitMemberFetch(conn *server.Conn, maxBytes *int32) *tenant.Tenant {
	if conn.Tenant == "" {
		return nil
	}
	t := l.Tenants.At(l.Image()).Named(conn.Tenant)
	if t != nil && t.ConsumeRate > 0 {
		l.Tenants.WithMeter(func(m *tenancy.Meter) {
			*maxBytes = int32(min(float64(*maxBytes), math.Ceil(m.ConsumeShare(t)*fetchShareMin.Seconds())))
		})
	}
	return t
}

// ChargeMemberFetch charges a fetch response to a tenant, which may be nil, and returns the
// throttle time.
func (l *TenantLimiter) ChargeMemberFetch(conn *server.Conn, t *tenant.Tenant, bytes int) (throttleMillis int32) {
	if t == nil {
		return 0
	}
	var wait time.Duration
	now := l.Clock.Mono()
	l.Tenants.WithMeter(func(m *tenancy.Meter) { wait = m.Consume(t, bytes, now) })
	return l.pauseTenant(conn, t, wait)
}

// pauseTenant stops reading from a client for the given time, or until the tenant's rates change.
func (l *TenantLimiter) pauseTenant(conn *server.Conn, t *tenant.Tenant, wait time.Duration) (throttleMillis int32) {
	if wait < time.Millisecond {
		return 0
	}
	conn.Mute(wait, func() bool {
		now := l.Tenants.At(l.Image()).Named(t.Name)
		return now == nil || now.ProduceRate != t.ProduceRate || now.ConsumeRate != t.ConsumeRate
	})
	return int32(min(wait.Milliseconds(), math.MaxInt32))
}

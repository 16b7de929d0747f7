package api

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/internal/tenancy"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/server"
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
func (r *callerAccess) isMember(name string) bool {
	members, _ := r.img.Config(metaimage.Resource{Type: metaimage.ResourceTenant, Name: name}, tenant.Members)
	list, _ := tenant.ParseMembers(members.Value) // validated by the controller
	return slices.Contains(list, r.who.Principal)
}

// mayTenant authorizes an operation on a tenant. Members may describe their tenant. A change also
// changes ACLs, so it requires the same permission as CreateAcls.
func (r *callerAccess) mayTenant(op acl.Operation, name string) bool {
	if op == acl.DescribeConfigs {
		return r.mayCluster(op) || r.isMember(name)
	}
	return r.mayCluster(op) && r.mayCluster(acl.Alter)
}

// rejectedConnectionDelay slows down a client that reconnects as soon as it is rejected.
const rejectedConnectionDelay = 500 * time.Millisecond

// admitMember counts an authenticated connection against the tenant of its principal. It delays or
// rejects a new connection that exceeds the tenant's limits. Changes to a tenant never close an
// admitted connection.
func (h *Handler) admitMember(req *server.Request) error {
	c, img := req.Conn, h.cfg.Manager.Image()
	if c.Unproven || c.Trusted {
		return nil
	}
	isNew := !c.Admitted
	c.Admitted = true
	t := h.cfg.Tenants.At(img).Of(c.Principal)
	if t != nil && t.Name != c.Tenant && h.cfg.Access.authorizes() && h.cfg.Access.MayAct(acl.Caller{Principal: c.Principal, Host: c.Host}, img) {
		t = nil // replication must not depend on a tenant's limits
	}
	if t == nil || t.Name != c.Tenant {
		h.releaseMember(c)
	}
	if t == nil || t.Name == c.Tenant {
		return nil
	}
	wait, admitted, now := time.Duration(0), true, h.cfg.Clock.Mono()
	h.cfg.Tenants.WithMeter(func(m *tenancy.Meter) {
		if isNew {
			wait, admitted = m.Connect(t, now)
		} else {
			m.Adopt(t.Name)
		}
	})
	if !admitted {
		h.cfg.Clock.Sleep(rejectedConnectionDelay, c.Closed())
		return server.Refused{Text: fmt.Sprintf("tenant %s has reached its limit of connections or of new connections per second", t.Name)}
	}
	if c.Tenant = t.Name; wait > 0 {
		defer req.Waited(req.Now())
		h.cfg.Clock.Sleep(wait, c.Closed())
	}
	return nil
}

// releaseMember stops counting a connection against its tenant.
func (h *Handler) releaseMember(c *server.Conn) {
	if c.Tenant != "" {
		h.cfg.Tenants.WithMeter(func(m *tenancy.Meter) { m.Disconnect(c.Tenant) })
		c.Tenant = ""
	}
}

// chargeOwner charges a batch to the tenant that owns its topic. If the tenant has no room for the
// batch, it sets the error in p and returns false.
func (c *produceCall) chargeOwner(p *producePart, req *server.Request, topic string, bytes int) (admitted bool) {
	h := c.h
	t := h.cfg.Tenants.At(c.img).Owner(topic)
	if t == nil {
		return true
	}
	var wait time.Duration
	now := h.cfg.Clock.Mono()
	h.cfg.Tenants.WithMeter(func(m *tenancy.Meter) { wait, admitted = m.Produce(t, bytes, now) })
	c.throttle = max(c.throttle, h.pauseTenant(req.Conn, t, wait))
	if !admitted {
		p.code, p.message = kafka.ErrPolicyViolation, storageFullText(t)
	} else if wait > 0 {
		c.pace(req, bytes, wait)
	}
	return admitted
}

const (
	// pacedBytes is the number of bytes above a tenant's rate after which a request pauses.
	pacedBytes = 512 << 10
	// pacedPauseMax is the longest such pause. It leaves time for one commit round.
	pacedPauseMax = 20 * time.Millisecond
)

// pace spreads the batches of a tenant that is above its produce rate over several commit rounds.
// Other tenants' records share those rounds, and would otherwise wait for a whole large request to
// be written and synced. The pauses are part of the throttle time, so they cost no throughput.
func (c *produceCall) pace(req *server.Request, bytes int, throttle time.Duration) {
	if c.unpaced >= pacedBytes {
		c.send(req)
		defer req.Waited(req.Now())
		c.h.cfg.Clock.Sleep(min(throttle, pacedPauseMax), req.Conn.Closed())
		c.unpaced = 0
	}
	c.unpaced += bytes
}

// chargeOwnBatch is like chargeOwner, for a batch that this broker has built. The batch counts
// against the tenant's produce rate, but is not delayed.
func (h *Handler) chargeOwnBatch(topic string, bytes int) error {
	t := h.cfg.Tenants.At(h.cfg.Manager.Image()).Owner(topic)
	if t == nil {
		return nil
	}
	admitted, now := false, h.cfg.Clock.Mono()
	h.cfg.Tenants.WithMeter(func(m *tenancy.Meter) { _, admitted = m.Produce(t, bytes, now) })
	if !admitted {
		return fmt.Errorf("%w: %s", kafka.ErrPolicyViolation, storageFullText(t))
	}
	return nil
}

func storageFullText(t *tenant.Tenant) string {
	return fmt.Sprintf("tenant %s has reached its storage limit of %d bytes: delete records or topics, or raise the limit", t.Name, t.MaxBytes)
}

// limitMemberFetch limits a member's fetch to a part of its tenant's consume rate. One batch is
// always allowed. It returns the tenant, or nil if the client is not a member.
func (h *Handler) limitMemberFetch(conn *server.Conn, maxBytes *int32) *tenant.Tenant {
	if conn.Tenant == "" {
		return nil
	}
	t := h.cfg.Tenants.At(h.cfg.Manager.Image()).Named(conn.Tenant)
	if t != nil && t.ConsumeRate > 0 {
		h.cfg.Tenants.WithMeter(func(m *tenancy.Meter) {
			*maxBytes = int32(min(float64(*maxBytes), math.Ceil(m.ConsumeShare(t)*fetchShareMin.Seconds())))
		})
	}
	return t
}

// chargeMemberFetch charges a fetch response to a tenant, which may be nil, and returns the
// throttle time.
func (h *Handler) chargeMemberFetch(conn *server.Conn, t *tenant.Tenant, bytes int) (throttleMillis int32) {
	if t == nil {
		return 0
	}
	var wait time.Duration
	now := h.cfg.Clock.Mono()
	h.cfg.Tenants.WithMeter(func(m *tenancy.Meter) { wait = m.Consume(t, bytes, now) })
	return h.pauseTenant(conn, t, wait)
}

// pauseTenant stops reading from a client for the given time, or until the tenant's rates change.
func (h *Handler) pauseTenant(conn *server.Conn, t *tenant.Tenant, wait time.Duration) (throttleMillis int32) {
	if wait < time.Millisecond {
		return 0
	}
	conn.Mute(wait, func() bool {
		now := h.cfg.Tenants.At(h.cfg.Manager.Image()).Named(t.Name)
		return now == nil || now.ProduceRate != t.ProduceRate || now.ConsumeRate != t.ConsumeRate
	})
	return int32(min(wait.Milliseconds(), math.MaxInt32))
}

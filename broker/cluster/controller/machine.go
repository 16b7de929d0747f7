package controller

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/policy/tenancy"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Times is the current time on the monotonic clock and the wall clock.
type Times struct {
	Mono clock.Mono
	Wall int64 // ms
}

// Decision is the reply to a request and the records that the reply depends on.
type Decision struct {
	// Records is one atomic batch at the next offsets. See the package doc for lists that start
	// with BeginTransaction. It is empty for reads and rejected requests.
	Records []metarecord.Record
	// Reply is sent when the offset After is committed. It is nil for a request that the state
	// machine does not handle (see Handles).
	Reply kmsg.Response
	After int64
}

// Machine is the controller's state machine. Create it with New. It is not safe for concurrent use.
type Machine struct {
	cfg      Config
	active   bool
	img      *metaimage.Image // speculative while active
	epoch    int32
	rng      rng
	sessions sessions
	// tickDue is the time at which the previous Tick requested the next one.
	tickDue       clock.Mono
	nextRebalance clock.Mono
	// nextReassign is the time of the next check of pending reassignments.
	nextReassign clock.Mono
	// policies caches the topic policies resolved from the configs of policyImage. It has at most
	// one entry per topic, because deleting a topic changes the configs and resets the cache.
	policies    map[kafka.UUID]policy
	policyImage *metaimage.Image
	// targeted caches the result of targetedTopics for the configs of targetImage.
	targeted    []string
	targetImage *metaimage.Image
	// mutations tracks the controller mutation quota of clients and of the current request.
	mutations mutations
	tokens    tokens
	aclHashes aclHashes
	// tenants caches the tenants of the image that was used last.
	tenants     *tenancy.Set
	activeSince clock.Mono
	voters      []int32    // see SetVoters
	fenceFrom   clock.Mono // see PostponeFencing
	avoidance   avoidance
	// nextHealthCheck is the time of the next search for unreachable and slow brokers.
	nextHealthCheck clock.Mono
}

// New returns an inactive state machine. cfg must be valid (see Config.Validate).
func New(cfg Config) *Machine {
	err := cfg.Validate()
	invariant.Check(err == nil, "%v", err)
	return &Machine{cfg: cfg, rng: rng{cfg.Seed}, img: metaimage.New(cfg.ClusterID), mutations: newMutations()}
}

// Activate makes the state machine the active controller for the epoch. img is the committed image,
// and nextOffset is the offset of the next record. Activate returns the records to append first:
// the bootstrap features of a new cluster, or the abort of a transaction that an earlier controller
// left open. Sessions that the state machine tracked as a standby (see Heard) continue. All other
// sessions restart.
func (m *Machine) Activate(img *metaimage.Image, nextOffset int64, epoch int32, t Times) []metarecord.Record {
	invariant.Check(nextOffset == img.Offset()+1, "activate at %d on an image that ends at %d", nextOffset, img.Offset())
	m.active, m.img, m.epoch, m.activeSince = true, img, epoch, t.Mono
	if t.Mono > m.tickDue.Add(m.cfg.HeartbeatInterval) {
		m.sessions.restart(img, t.Mono)
	} else {
		m.sessions.takeOver(img, t.Mono)
	}
	m.tickDue = t.Mono.Add(m.cfg.HeartbeatInterval)
	m.nextRebalance = t.Mono.Add(m.cfg.RebalanceInterval)
	m.nextReassign = t.Mono.Add(reassignCheckInterval)
	m.tokens = tokens{}
	var records []metarecord.Record
	if img.InTransaction() {
		reason := "the controller that started the transaction lost leadership"
		records = append(records, &metarecord.AbortTransaction{Reason: &reason})
	}
	if img.MetadataVersion() == 0 && len(m.cfg.Restored) > 0 {
		return m.restore(records)
	}
	if img.MetadataVersion() == 0 {
		for _, f := range m.cfg.Bootstrap {
			switch {
			case f.Name == metaimage.FeatureMetadataVersion:
				// A new cluster starts at the newest level. Older nodes are rejected.
				records = append(records, atLevel(cmp.Or(metaimage.Level(m.cfg.FirstLevel), metaimage.LevelNewest), f.Level))
			case f.Level > 0:
				records = append(records, &metarecord.FeatureLevel{Name: f.Name, FeatureLevel: f.Level})
			}
		}
	}
	return m.commit(records)
}

// Resign deactivates the state machine and discards the speculative image. Later requests get
// NOT_CONTROLLER.
func (m *Machine) Resign() { m.active = false }

// Active reports whether the state machine is the active controller.
func (m *Machine) Active() bool { return m.active }

// Image returns the speculative image while the state machine is active.
func (m *Machine) Image() *metaimage.Image { return m.img }

// Handle processes one request. For a request that it does not handle, it returns a Decision
// without a reply.
func (m *Machine) Handle(t Times, req kmsg.Request) Decision { return m.HandleFor(t, nil, req) }

// HandleFor is like Handle, but charges the changes to a client's mutation quota.
func (m *Machine) HandleFor(t Times, by *quota.Payer, req kmsg.Request) Decision {
	if !m.active {
		return Decision{Reply: NotController(req), After: -1}
	}
	m.mutations.begin(m.img, t, by, req)
	records, reply := m.dispatch(t, by, req)
	if reply == nil {
		return Decision{After: -1}
	}
	m.mutations.end(reply)
	reply.SetVersion(req.GetVersion())
	return Decision{Records: m.commit(records), Reply: reply, After: m.img.Offset()}
}

// Confirm returns a no-op decision that confirms leadership. Only the active controller can commit
// its record, which follows everything that was committed before the call.
func (m *Machine) Confirm() Decision {
	return Decision{Records: m.commit([]metarecord.Record{metarecord.NewNoOp()}), After: m.img.Offset()}
}

// commit applies a decision's records to the speculative image.
func (m *Machine) commit(records []metarecord.Record) []metarecord.Record {
	if len(records) == 0 {
		return nil
	}
	records = wrapInTransaction(m.withCompletions(records))
	img, _, err := m.img.Apply(records, m.img.Offset()+1, m.epoch)
	invariant.Check(err == nil, "cannot apply the controller's own records: %v", err)
	m.img = img
	return records
}

// paused reports whether Tick is so late that this process may have missed heartbeats.
func (m *Machine) paused(t Times) bool { return t.Mono > m.tickDue.Add(m.cfg.HeartbeatInterval) }

// Tick runs the periodic work. It fences brokers whose sessions expired, moves leadership away from
// unreachable and slow brokers and back to preferred replicas, completes pending reassignments, adds
// replicas to internal topics when brokers join, removes expired delegation tokens, and promotes the
// next key ring. Each returned list is one batch. next is the delay until the next call.
func (m *Machine) Tick(t Times) (decisions [][]metarecord.Record, next time.Duration) {
	if !m.active {
		return nil, m.cfg.HeartbeatInterval
	}
	if m.paused(t) {
		m.sessions.restart(m.img, t.Mono)
	}
	decisions = append(decisions, m.fenceExpired(t)...)
	decisions = append(decisions, m.checkHealth(t)...)
	if records := m.rebalance(t); len(records) > 0 {
		decisions = append(decisions, m.commit(records))
	}
	decisions = append(decisions, m.completeWaiting(t)...)
	if records := m.raiseInternal(); len(records) > 0 {
		decisions = append(decisions, m.commit(records))
	}
	if records := m.sweepTokens(t); len(records) > 0 {
		decisions = append(decisions, m.commit(records))
	}
	if records := keystate.Promote(m.img); len(records) > 0 {
		decisions = append(decisions, m.commit(records))
	}
	next = m.nextExpiry(t.Mono)
	next = max(min(next, m.cfg.HeartbeatInterval), time.Millisecond)
	m.tickDue = t.Mono.Add(next)
	return decisions, next
}

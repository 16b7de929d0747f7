package uplink

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/middle"
)

// Versions of the requests that the session sends.
const (
	registrationVersion = 4
	heartbeatVersion    = 2
)

// session keeps the broker registered and runs one heartbeat goroutine per controller.
func (u *Uplink) session() {
	var l *link
	defer func() { u.hangUp(l) }()
	timer := u.cfg.Clock.NewTimer(0)
	defer timer.Stop()
	loops := map[string]*heartbeatControl{}
	if u.cfg.Mixed {
		u.start(func() { u.heartbeatLoop(activeKey, u.switched, nil) })
	}
	var b backoff
	for {
		hurries := u.state.hurries()
		if u.state.unregistered() {
			err := u.register(&l)
			var fatal fatalError
			switch {
			case errors.As(err, &fatal):
				u.fail(err)
				return
			case err != nil:
				if !u.wait(&b, "registration", err, u.cfg.Elected) {
					return
				}
				continue
			}
			b = backoff{}
			u.state.hurry()
		}
		if !u.underKafka() {
			u.syncHeartbeatLoops(loops)
		}
		u.watchClock()
		select {
		case <-u.stop:
			return
		case <-hurries:
		case <-u.cfg.Elected:
			u.state.hurry()
		case <-timer.C():
			timer.Reset(u.cfg.HeartbeatInterval)
		}
	}
}

// register sends the registration with the recovery results of the log directories. It requests
// those results again for each attempt, because the metadata may have changed.
func (u *Uplink) register(l **link) error {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.SetVersion(registrationVersion)
	req.BrokerID, req.ClusterID, req.IncarnationID = u.cfg.NodeID, u.cfg.ClusterID, u.cfg.Incarnation
	if u.cfg.Rack != "" {
		req.Rack = &u.cfg.Rack
	}
	for _, e := range u.cfg.Listeners {
		rl := kmsg.NewBrokerRegistrationRequestListener()
		rl.Name, rl.Host, rl.Port, rl.SecurityProtocol = e.Name, e.Host, e.Port, e.SecurityProtocol
		req.Listeners = append(req.Listeners, rl)
	}
	features := u.cfg.Features
	if u.underKafka() {
		features = mixed.Features()
	}
	for _, f := range features {
		rf := kmsg.NewBrokerRegistrationRequestFeature()
		rf.Name, rf.MinSupportedVersion, rf.MaxSupportedVersion = f.Name, f.Min, f.Max
		req.Features = append(req.Features, rf)
	}
	for _, d := range u.cfg.Directories {
		req.LogDirs = append(req.LogDirs, d)
	}
	if u.cfg.Proof != nil { // Kafka's controller ignores it, but the request may be sent after the switch
		proof := u.cfg.Proof()
		proof.SetOn(req)
	}
	if u.cfg.PreviousEpoch != nil {
		req.PreviousBrokerEpoch = u.cfg.PreviousEpoch()
	}
	next, resp, err := u.call(*l, req, requestTimeout)
	*l = next
	if err != nil {
		u.state.noteSilence()
		if !errors.Is(err, errNotSent) { // NOT_CONTROLLER is inconclusive too: a deposed controller returns it
			u.state.update(func() { u.state.registrationSent = true })
		}
		return err
	}
	r, ok := resp.(*kmsg.BrokerRegistrationResponse)
	if !ok {
		return fmt.Errorf("register broker: unexpected response type %T", resp)
	}
	switch kafka.ErrorCode(r.ErrorCode) {
	case kafka.ErrNone:
	case kafka.ErrUnsupportedVersion, kafka.ErrInvalidRegistration, kafka.ErrInvalidRequest:
		return fatalError{wireError("register broker", r.ErrorCode)}
	default: // another incarnation is still alive, or the controller has just become active
		if metarecord.RunsTwice(r) {
			return fatalError{ErrCopy}
		}
		err := registrationError("register broker", r.ErrorCode)
		again := false
		u.state.update(func() { u.state.rejected, again = err, u.state.known })
		if again && errors.Is(err, errDuplicate) { // at startup, the node itself reports a lasting rejection
			u.cfg.Events.Emit(RegistrationRefused{Node: u.cfg.NodeID, Err: err})
		}
		return err
	}
	u.state.update(func() {
		u.state.epoch, u.state.fenced, u.state.rejected, u.state.known = r.BrokerEpoch, true, nil, true
	})
	u.cfg.Events.Emit(Registered{Node: u.cfg.NodeID, Epoch: r.BrokerEpoch})
	return nil
}

// key identifies a controller among the heartbeat targets.
func (c Controller) key() string {
	if c.Node == UnknownNode && len(c.Addresses) > 0 {
		return c.Addresses[0]
	}
	return strconv.Itoa(int(c.Node))
}

// heartbeatControl controls the heartbeats to one controller.
type heartbeatControl struct {
	end chan struct{}
	// restarted ends the backoff when the controller registers a new incarnation. Until it has had a heartbeat, it
	// could not know at its election that this broker has failed, and would wait for another session timeout.
	restarted   chan struct{}
	incarnation kafka.UUID
}

// syncHeartbeatLoops starts and stops the heartbeat goroutines as controllers are added and
// removed.
func (u *Uplink) syncHeartbeatLoops(loops map[string]*heartbeatControl) {
	known := map[string]bool{}
	for _, c := range u.cfg.Controllers() {
		key := c.key()
		known[key] = true
		if loops[key] == nil && len(loops) < controllersMax {
			control := &heartbeatControl{end: make(chan struct{}), restarted: make(chan struct{}, 1)}
			loops[key] = control
			u.start(func() { u.heartbeatLoop(key, control.end, control.restarted) })
		}
		control, registered := loops[key], u.cfg.Holder.Load().Controller(c.Node)
		if control != nil && registered != nil && registered.IncarnationID != control.incarnation {
			control.incarnation = registered.IncarnationID
			select {
			case control.restarted <- struct{}{}:
			default: // a signal is already pending
			}
		}
	}
	for key, control := range loops { //det:ok each entry is checked independently
		if !known[key] {
			close(control.end)
			delete(loops, key)
		}
	}
}

// heartbeatLoop sends heartbeats to one controller. It uses a dedicated connection, so the
// controller notices immediately if the broker's process exits. The active controller processes the
// heartbeats. Standbys record them, so that they know which brokers have failed when they become
// active.
func (u *Uplink) heartbeatLoop(key string, end, restarted <-chan struct{}) {
	a := heartbeatTarget{key: key, intervalMax: u.cfg.HeartbeatInterval}
	defer func() { u.hangUp(a.link) }()
	defer u.state.forgetSilent(key)
	timer := u.cfg.Clock.NewTimer(0)
	defer timer.Stop()
	var b backoff
	for {
		hurries := u.state.hurries()
		if err := u.beat(&a); err != nil {
			if !u.wait(&b, "heartbeat", err, restarted) {
				return
			}
		} else {
			b = backoff{}
			timer.Reset(min(u.cfg.HeartbeatInterval, a.intervalMax, u.state.pace()))
			select {
			case <-hurries:
			case <-timer.C():
			case <-u.stop:
			case <-end:
			}
		}
		if u.closed() || isClosed(end) {
			return
		}
	}
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// heartbeatTarget is a controller that receives heartbeats.
type heartbeatTarget struct {
	key         string
	link        *link // nil if not connected
	unreachable bool  // the last heartbeat got no response
	// intervalMax is the longest heartbeat interval that the controller's session timeout allows.
	// During a rolling configuration change it may be much shorter than this node's own interval.
	intervalMax time.Duration
}

// sessionBeats is the number of heartbeats per session timeout, as with the default settings.
const sessionBeats = 6

// beat sends one heartbeat to a controller, if the broker is registered.
func (u *Uplink) beat(a *heartbeatTarget) error {
	if u.BrokerEpoch() < 0 {
		return nil
	}
	if a.key == activeKey {
		return u.beatKRaft(a)
	}
	if a.link == nil {
		controllers := u.cfg.Controllers()
		i := slices.IndexFunc(controllers, func(c Controller) bool { return c.key() == a.key })
		if i < 0 || (a.unreachable && u.removed(controllers[i], controllers)) {
			u.state.forgetSilent(a.key)
			return nil
		}
		at := u.target.reach(controllers[i])
		var err error
		if a.link, err = u.dial(at, nil); err != nil {
			u.noteResult(a, at, err)
			return err
		}
	}
	resp, err := u.heartbeat(a.link)
	u.noteResult(a, a.link.endpoint, err)
	if err != nil {
		u.target.wrong(a.link.endpoint)
		u.hangUp(a.link)
		a.link = nil
		return err
	}
	if session, reported := metarecord.Session(resp.resp); reported {
		a.intervalMax = session / sessionBeats
	}
	at := a.link.endpoint
	if node, present := metarecord.Answerer(resp.resp); present && at.node != UnknownNode && node != at.node && u.target.mismatch(at) {
		u.hangUp(a.link) // the next heartbeat tries another of its addresses
		a.link = nil
	}
	return u.handleHeartbeatResponse(at, resp)
}

// removed reports whether a controller is not registered, and another one in the list is active. The configuration
// can still name a removed controller. Its heartbeats resume if it registers, or if the active controller is lost.
func (u *Uplink) removed(c Controller, list []Controller) bool {
	if u.cfg.Holder.Load().Controller(c.Node) != nil {
		return false
	}
	active := u.target.lastConfirmed()
	return slices.ContainsFunc(list, func(other Controller) bool {
		return other.key() != c.key() && other.Node == active.node && slices.Contains(other.Addresses, active.addr)
	})
}

// noteResult reports a controller that has stopped or resumed responding.
func (u *Uplink) noteResult(a *heartbeatTarget, at endpoint, err error) {
	if u.closed() {
		return
	}
	if err != nil || a.unreachable {
		u.cfg.Events.Emit(event.ControllerAway{Controller: a.key, Err: err})
	}
	a.unreachable = err != nil
	if err == nil {
		u.state.forgetSilent(a.key)
		return
	}
	u.state.noteSilent(a.key, SilentController{Node: at.node, Address: at.addr, Since: u.cfg.Clock.Mono(), Err: err})
}

// heartbeatSent is a heartbeat, its response, and the midpoint of the round trip.
type heartbeatSent struct {
	req  *kmsg.BrokerHeartbeatRequest
	resp *kmsg.BrokerHeartbeatResponse
	at   clock.Mono
}

// heartbeat sends one heartbeat.
func (u *Uplink) heartbeat(l *link) (s heartbeatSent, err error) {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.SetVersion(heartbeatVersion)
	u.state.mu.Lock()
	req.BrokerID, req.BrokerEpoch = u.cfg.NodeID, u.state.epoch
	req.WantFence, req.WantShutdown = !u.state.ready, u.state.leaving
	u.state.mu.Unlock()
	req.CurrentMetadataOffset = u.appliedOffset()
	if u.cfg.DirectoryStatus != nil {
		status := u.cfg.DirectoryStatus()
		for _, d := range status.Offline {
			req.OfflineLogDirs = append(req.OfflineLogDirs, d)
		}
		req.CordonedLogDirs = [][16]byte{} // empty rather than null, which uncordons the previous ones
		for _, d := range status.Cordoned {
			req.CordonedLogDirs = append(req.CordonedLogDirs, d)
		}
		metarecord.SetStalledDirs(req, status.Stalled)
	}
	if u.cfg.TenantUsage != nil {
		if report := u.cfg.TenantUsage(); report != nil {
			metarecord.SetTenantUsage(&req.UnknownTags, report)
		}
	}
	if u.cfg.Health != nil {
		report := *u.cfg.Health.Report()
		report.Stranded = u.state.stranded(u.cfg.Clock.Mono(), l.endpoint)
		report.SetOn(req)
	}
	metarecord.SetWallClock(req, u.cfg.Clock.Wall())
	began := u.cfg.Clock.Mono()
	resp, err := u.roundTrip(l, req, requestTimeout)
	if err != nil {
		return s, err
	}
	r, ok := resp.(*kmsg.BrokerHeartbeatResponse)
	if !ok {
		return s, fmt.Errorf("heartbeat: unexpected response type %T", resp)
	}
	now := u.cfg.Clock.Mono()
	if node, present := metarecord.Answerer(r); present && u.cfg.Health != nil {
		u.cfg.Health.AddRoundTrip(node, now, now.Sub(began))
	}
	return heartbeatSent{req, r, began + (now-began)/2}, nil
}

// handleHeartbeatResponse processes the response to a heartbeat that was sent to an endpoint.
func (u *Uplink) handleHeartbeatResponse(at endpoint, s heartbeatSent) error {
	req, r := s.req, s.resp
	switch kafka.ErrorCode(r.ErrorCode) {
	case kafka.ErrNone:
	case kafka.ErrNotController:
		u.target.wrong(at) // it has still recorded the heartbeat
		return nil
	case kafka.ErrStaleBrokerEpoch, kafka.ErrBrokerIDNotRegistered:
		if u.target.mayBeActive(at) { // if the registration is still valid, repeating it changes nothing
			u.unregister(req.BrokerEpoch)
		}
		return wireError("heartbeat", r.ErrorCode)
	default:
		return wireError("heartbeat", r.ErrorCode)
	}
	node, present := metarecord.Answerer(r)
	if !present {
		node = at.node
	}
	if u.target.active(at, node) {
		u.redirect(at)
	}
	if others, ok := metarecord.TenantUsage(&r.UnknownTags); ok && u.cfg.OnTenantUsage != nil {
		u.cfg.OnTenantUsage(others)
	}
	verdict := peerhealth.VerdictOf(r)
	if u.cfg.Health != nil {
		u.cfg.Health.SetVerdict(verdict)
	}
	if clocks, ok := metarecord.MiddleClocks(r); ok {
		u.wall.Hear(clocks, s.at)
	}
	now := u.cfg.Clock.Mono()
	u.state.mu.Lock()
	was, released := u.state.fenced, u.state.released
	if !verdict.LeftBehind {
		u.state.lastResponse = now
	}
	if was != r.IsFenced {
		u.state.fencedAt = now
	}
	u.state.mu.Unlock()
	if was != r.IsFenced || released != r.ShouldShutdown {
		u.state.update(func() { u.state.fenced, u.state.released = r.IsFenced, r.ShouldShutdown })
	}
	if was != r.IsFenced {
		u.cfg.Events.Emit(Fenced{Node: u.cfg.NodeID, Fenced: r.IsFenced})
	}
	if r.IsFenced && !req.WantFence {
		u.hurryWhenApplied(req.CurrentMetadataOffset)
	}
	return nil
}

// watchClock reports a wall clock that differs from the cluster's.
func (u *Uplink) watchClock() {
	if ahead, changed := u.wall.News(u.cfg.Clock.Wall(), u.cfg.Clock.Mono()); changed {
		u.cfg.Events.Emit(event.WallClockDiffers{AheadMs: ahead})
	}
}

// Time converts a reading of this node's clocks to the wall time to use. It also reports whether
// the wall clock is far from the cluster's, in which case nothing may expire.
func (u *Uplink) Time(wall int64, now clock.Mono) (ms int64, skewed bool) {
	return u.wall.Time(wall, now)
}

// Clock returns this node's clock, with the wall time corrected by Time.
func (u *Uplink) Clock() clock.Clock { return middle.Clock{Clock: u.cfg.Clock, Watch: u.wall} }

// unregister resets the state when the registration with the given epoch is no longer valid.
func (u *Uplink) unregister(epoch int64) {
	now := u.cfg.Clock.Mono()
	u.state.update(func() {
		if u.state.epoch != epoch {
			return
		}
		if !u.state.fenced {
			u.state.fencedAt = now
		}
		u.state.epoch, u.state.fenced = -1, true
	})
	u.state.hurry()
}

func (u *Uplink) appliedOffset() int64 {
	if u.cfg.AppliedOffset != nil {
		return u.cfg.AppliedOffset()
	}
	return u.cfg.Holder.Load().Offset()
}

// hurryWhenApplied sends the next heartbeat immediately if the broker has applied more metadata
// than the last heartbeat reported. The controller unfences a broker only after it has caught up.
func (u *Uplink) hurryWhenApplied(reported int64) {
	if u.appliedOffset() > reported {
		u.state.hurry()
	}
}

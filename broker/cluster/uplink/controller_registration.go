package uplink

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

// enroll registers this node's controller with the active controller, so that all nodes learn its
// address. It retries until the registration is in the metadata, and then repeats it periodically.
// Another node with the same id may have overwritten the registration while this node was paused,
// and a voter with a wrong registered address would not learn of that.
func (u *Uplink) enroll() {
	req := u.cfg.Enrollment
	if req == nil {
		return
	}
	sub := u.cfg.Holder.Subscribe()
	defer sub.Close()
	timer := u.cfg.Clock.NewTimer(enrollInterval)
	defer timer.Stop()
	due, pause := false, enrollPauseMin
	var b backoff
	var duplicate duplicate
	for {
		img := u.cfg.Holder.Load()
		c := img.Controller(req.ControllerID)
		displaced := c == nil || c.IncarnationID != req.IncarnationID
		if !img.Empty() && (due || displaced) {
			err := u.sendEnrollment(req)
			if duplicate.observe(u, err) {
				return
			}
			if err != nil {
				if !u.wait(&b, "controller registration", err, nil) {
					return
				}
				continue
			}
			b, due = backoff{}, false
			if !displaced {
				pause = enrollPauseMin
			}
			// Back off, because two nodes that overwrite each other's registration would fill the
			// metadata log.
			if !u.cfg.Clock.Sleep(pause, u.stop) {
				return
			}
			pause = retry.Between(enrollPauseMin, enrollInterval).Next(pause)
			timer.Reset(enrollInterval)
		}
		select {
		case <-sub.Wake():
		case <-timer.C():
			due = true
		case <-u.stop:
			return
		}
	}
}

// duplicate tracks another node with this node's id, as revealed by registration responses.
type duplicate struct {
	known bool       // this controller was registered before the other node
	since clock.Mono // time of the first rejection, or 0
}

// observe records the result of a controller registration and reports whether the node must exit. A
// node that never held the id does not wait for it indefinitely.
func (t *duplicate) observe(u *Uplink, err error) bool {
	if !errors.Is(err, errDuplicate) {
		t.known, t.since = t.known || err == nil, 0 // only consecutive rejections count
		return false
	}
	u.cfg.Events.Emit(RegistrationRefused{Node: u.cfg.NodeID, Err: err})
	now := u.cfg.Clock.Mono()
	if t.since == 0 {
		t.since = now
	}
	if t.known || now.Sub(t.since) < u.cfg.RegistrationTimeout {
		return false
	}
	u.failAsDuplicate()
	return true
}

// failAsDuplicate stops the node because another node has held its id for too long.
func (u *Uplink) failAsDuplicate() {
	err := fmt.Errorf("%w (initial.broker.registration.timeout.ms is %d)", errDuplicate, u.cfg.RegistrationTimeout.Milliseconds())
	u.fail(err)
}

func (u *Uplink) sendEnrollment(req *kmsg.ControllerRegistrationRequest) error {
	resp, err := u.Forward(req, requestTimeout)
	if err != nil {
		return err
	}
	r, ok := resp.(*kmsg.ControllerRegistrationResponse)
	if !ok {
		return fmt.Errorf("register controller: unexpected response type %T", resp)
	}
	return registrationError("register controller", r.ErrorCode)
}

package uplink

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
)

// mute is a controller that accepts registrations but never responds to them.
type mute struct{ *quorum.Quorum }

func (m mute) Dispatch(req kmsg.Request, reply func(kmsg.Response)) bool {
	return req.Key() != int16(kmsg.BrokerRegistration) && m.Quorum.Dispatch(req, reply)
}

// retried is signaled when a registration is retried.
type retried chan struct{}

func (r retried) Emit(e event.Event) {
	if e, ok := e.(Retrying); ok && e.Request == "registration" {
		select {
		case r <- struct{}{}:
		default:
		}
	}
}

// TestMayBeRegistered checks that a registration may be recorded once it is sent, even without a
// response, but not if it reached no controller.
func TestMayBeRegistered(t *testing.T) {
	c := newCluster(t, nil)
	c.server.Replace(mute{c.q})
	for address, want := range map[string]bool{controllerAddr: true, "127.0.0.1:1": false} {
		again := make(retried, 1)
		u := c.broker(2, func(cfg *Config) { cfg.Controllers, cfg.Events = at(address), again })
		<-again
		if got := u.MayBeRegistered(); got != want {
			t.Errorf("a registration sent to %s may be on record: %t", address, got)
		}
		u.Close()
	}
}

// scripted is a controller that responds to each registration with the next code, or closes the
// connection if that code is NONE.
type scripted struct {
	*quorum.Quorum
	arrived chan struct{}
	codes   chan kafka.ErrorCode
}

func (s scripted) Dispatch(req kmsg.Request, reply func(kmsg.Response)) bool {
	if req.Key() != int16(kmsg.BrokerRegistration) {
		return s.Quorum.Dispatch(req, reply)
	}
	code := kafka.ErrNone
	select {
	case s.arrived <- struct{}{}:
		code = <-s.codes
	case <-s.codes: // closed
	}
	if code == kafka.ErrNone {
		return false
	}
	resp := req.ResponseKind().(*kmsg.BrokerRegistrationResponse)
	resp.ErrorCode = int16(code)
	reply(resp)
	return true
}

// TestSilenceAfterARejection checks that the reason for a missing registration distinguishes an earlier
// rejection from a current one.
func TestSilenceAfterARejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil)
		controller := scripted{c.q, make(chan struct{}), make(chan kafka.ErrorCode)}
		defer close(controller.codes)
		c.server.Replace(controller)
		u := c.broker(2, func(cfg *Config) { cfg.Controllers = at(controllerAddr) })
		<-controller.arrived
		for _, code := range []kafka.ErrorCode{kafka.ErrDuplicateBrokerRegistration, kafka.ErrNone, kafka.ErrNone, kafka.ErrDuplicateBrokerRegistration} {
			controller.codes <- code
			<-controller.arrived
			want := 0
			if code == kafka.ErrNone {
				want = 1
			}
			if err := u.Refused(); !errors.Is(err, errDuplicate) || strings.Count(err.Error(), "no response") != want {
				t.Errorf("after %s: %v", code, err)
			}
		}
	})
}

package slowlink

import (
	"errors"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/net/transport"
)

// line is a network whose dials take one round trip, and its only connection.
type line struct {
	transport.Network
	transport.Conn
	clock       *manual.Clock
	roundTrip   time.Duration
	readTimeout time.Duration
}

func (l *line) Dial(_ string, timeout time.Duration, _ <-chan struct{}) (transport.Conn, error) {
	l.clock.Advance(min(timeout, l.roundTrip))
	if timeout <= l.roundTrip {
		return nil, transport.ErrTimeout
	}
	return l, nil
}

func (l *line) SetReadTimeout(d time.Duration) error {
	l.readTimeout = d
	return nil
}

func TestTimeoutsFollowTheRoundTrip(t *testing.T) {
	l := &line{clock: manual.New(), roundTrip: time.Second}
	n := Over(l, l.clock)
	for range doubtAfter / time.Second {
		_, err := n.Dial("far:1", time.Second, nil)
		if !errors.Is(err, transport.ErrTimeout) {
			t.Fatalf("an early dial has waited longer than its caller wants: %v", err)
		}
	}
	var slow transport.Conn
	for _, step := range []struct{ roundTrip, want time.Duration }{
		{time.Second, 2 * time.Second}, // one slow dial may have waited for a retransmission
		{time.Second, 4 * time.Second},
		{0, time.Second},
	} {
		l.roundTrip = step.roundTrip
		c, err := n.Dial("far:1", time.Second, nil)
		if err != nil {
			t.Fatal(err)
		}
		if slow == nil {
			slow = c
		}
		err = slow.SetReadTimeout(time.Second)
		if err != nil || l.readTimeout != step.want {
			t.Fatalf("with a round trip of %v, the timeout is %v (%v)", step.roundTrip, l.readTimeout, err)
		}
	}
}

func TestAnotherPortOfADistantHostNeedsNoFailure(t *testing.T) {
	l := &line{clock: manual.New(), roundTrip: time.Second}
	n := Over(l, l.clock)
	_, first := n.Dial("far:1", 2*time.Second, nil)
	_, second := n.Dial("far:2", time.Second, nil)
	if first != nil || second != nil {
		t.Error(first, second)
	}
}

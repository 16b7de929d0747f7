package broker

import (
	"log/slog"
	"time"

	"github.com/moldau/moldau/clock"
)

// A broker that cannot reach a controller may have lost its leaderships without knowing it. Clients
// that ask only this broker for metadata and coordinators would keep using its stale leaderships.
// The broker therefore responds to the requests that it has accepted and closes the client
// connections. Clients then try other brokers, and those without an alternative reconnect. The
// interval doubles each time, because the controllers themselves may be down, in which case
// partitions keep their current leaders.
const (
	controllerTimeoutMin = 5 * time.Second // much longer than an election takes
	controllerTimeoutMax = 5 * time.Minute
)

// controllerTimeout decides when to disconnect clients.
type controllerTimeout struct {
	initial      time.Duration // the initial timeout
	lastResponse clock.Mono    // when a controller last responded
	limit        time.Duration // the time without a response after which clients are next disconnected
	step         time.Duration
}

// newControllerTimeout returns a timeout of at least two heartbeat intervals.
func newControllerTimeout(heartbeat time.Duration) controllerTimeout {
	return controllerTimeout{initial: max(controllerTimeoutMin, 2*heartbeat)}
}

// check takes the time of the last controller response. It reports whether to disconnect clients
// now, and when to check again.
func (s *controllerTimeout) check(lastResponse, now clock.Mono) (away bool, again time.Duration) {
	if lastResponse != s.lastResponse || s.limit == 0 {
		*s = controllerTimeout{initial: s.initial, lastResponse: lastResponse, limit: s.initial, step: s.initial}
	}
	if away = now.Sub(lastResponse) >= s.limit; away {
		s.step = min(2*s.step, controllerTimeoutMax)
		s.limit = now.Sub(lastResponse) + s.step
	}
	return away, lastResponse.Add(s.limit).Sub(now)
}

// controllerTimeoutLoop disconnects clients when no controller responds, unless the broker is the
// only one in its cluster.
func (b *Broker) controllerTimeoutLoop() {
	defer b.wg.Done()
	s := newControllerTimeout(b.cfg.Settings.BrokerHeartbeat)
	began := b.cfg.Clock.Mono()
	for again := s.initial; b.cfg.Clock.Sleep(again, b.stop); {
		lastResponse, now, away := max(b.uplink.Contact().Answered, began), b.cfg.Clock.Mono(), false
		if away, again = s.check(lastResponse, now); away && b.manager.Load().Image().NumBrokers() > 1 {
			connections := b.server.Load().SendAway()
			b.cfg.Events.Emit(ClientsSentAway{Connections: connections, Silence: now.Sub(lastResponse)})
		}
	}
}

// onCutOff closes the client connections of a broker that is cut off after the given time without a controller.
func (b *Broker) onCutOff(silence time.Duration) {
	b.cfg.Events.Emit(ClientsSentAway{Connections: b.server.Load().CutOff(), Silence: silence})
}

// ClientsSentAway reports that no controller has responded for some time, and that the broker
// closed its client connections so that the clients try another broker.
type ClientsSentAway struct {
	Connections int
	Silence     time.Duration
}

// Kind implements event.Event.
func (ClientsSentAway) Kind() string { return "clients-sent-away" }

// Level returns slog.LevelWarn.
func (ClientsSentAway) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the number of closed connections and the time since the last controller response.
func (e ClientsSentAway) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("connections", e.Connections), slog.Int64("silence-ms", e.Silence.Milliseconds())}
}

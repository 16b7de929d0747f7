package prober

import (
	"log/slog"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
)

// PeerUnreachable reports that a broker in service accepts no new connection from this one.
type PeerUnreachable struct {
	Broker  int32
	Address string
	Err     error
}

// Kind implements event.Event.
func (PeerUnreachable) Kind() string { return "peer-unreachable" }

// Level implements event.Event.
func (PeerUnreachable) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e PeerUnreachable) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("broker", int(e.Broker)), slog.String("address", e.Address), slog.Any("error", e.Err)}
}

// PeerReachable reports the end of PeerUnreachable.
type PeerReachable struct {
	Broker  int32
	Address string
}

// Kind implements event.Event.
func (PeerReachable) Kind() string { return "peer-reachable" }

// Level implements event.Event.
func (PeerReachable) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e PeerReachable) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("broker", int(e.Broker)), slog.String("address", e.Address)}
}

// CutOff reports that the broker is cut off from the cluster.
type CutOff struct {
	Silence time.Duration // since the last response from an active controller
}

// Kind implements event.Event.
func (CutOff) Kind() string { return "broker-cut-off" }

// Level implements event.Event.
func (CutOff) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e CutOff) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int64("silence-ms", e.Silence.Milliseconds())}
}

// CutOffEnded reports the end of CutOff.
type CutOffEnded struct{}

// Kind implements event.Event.
func (CutOffEnded) Kind() string { return "broker-cut-off-ended" }

// Level implements event.Event.
func (CutOffEnded) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (CutOffEnded) Attrs() []slog.Attr { return nil }

// Avoided reports that the controller avoids this broker as a leader because of broken links.
type Avoided struct{}

// Kind implements event.Event.
func (Avoided) Kind() string { return "broker-avoided" }

// Level implements event.Event.
func (Avoided) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (Avoided) Attrs() []slog.Attr { return nil }

// AvoidanceEnded reports the end of Avoided.
type AvoidanceEnded struct{}

// Kind implements event.Event.
func (AvoidanceEnded) Kind() string { return "broker-avoidance-ended" }

// Level implements event.Event.
func (AvoidanceEnded) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (AvoidanceEnded) Attrs() []slog.Attr { return nil }

// Demoted reports that the controller has demoted this broker.
type Demoted struct {
	Cause   peerhealth.Cause
	Latency time.Duration
}

// Kind implements event.Event.
func (Demoted) Kind() string { return "broker-demoted" }

// Level implements event.Event.
func (Demoted) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e Demoted) Attrs() []slog.Attr {
	if e.Cause == peerhealth.Unstable {
		return []slog.Attr{slog.String("cause", e.Cause.String())}
	}
	return []slog.Attr{slog.String("cause", e.Cause.String()), slog.Int64("latency-ms", e.Latency.Milliseconds())}
}

// DemotionEnded reports the end of Demoted.
type DemotionEnded struct{}

// Kind implements event.Event.
func (DemotionEnded) Kind() string { return "broker-demotion-ended" }

// Level implements event.Event.
func (DemotionEnded) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (DemotionEnded) Attrs() []slog.Attr { return nil }

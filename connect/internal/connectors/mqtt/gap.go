package mqtt

import (
	"fmt"
	"time"
)

const (
	// packetIDs is the number of packet identifiers. Zero is not one of them.
	packetIDs = 1<<16 - 1
	// runMin is the number of consecutive identifiers after which the broker is known to count upward.
	runMin = 100
	// gapReportTime is how long the status reports a gap or a lost session.
	gapReportTime = time.Hour
)

// gaps detects dropped messages. MQTT does not report them, but Mosquitto assigns a packet identifier
// to a message before it finds that the subscriber's queue is full.
type gaps struct {
	last    uint16
	run     int // the number of consecutive identifiers on this connection, up to runMin
	missing int
	seen    time.Time // when the last gap was seen
}

// next returns the number of identifiers that the broker has skipped before id.
func (g *gaps) next(id uint16) (skipped int) {
	skipped, g.last = (int(id)-int(g.last)-1+2*packetIDs)%packetIDs, id
	switch {
	case skipped == 0:
		g.run = min(g.run+1, runMin)
	case g.run < runMin || skipped > packetIDs/2: // the broker reuses identifiers
		g.run, skipped = 0, 0
	}
	return skipped
}

// checkGap reports the messages that the broker has dropped before a message.
func (s *source) checkGap(m *message) {
	g := &s.gaps
	if skipped := g.next(m.id); skipped > 0 && !m.duplicate {
		g.missing, g.seen = g.missing+skipped, s.Now()
	}
}

// reportGaps updates the status. The text has no count, so that a long overload causes one report.
func (s *source) reportGaps() {
	switch g, name := &s.gaps, "gaps "+s.session.clientID; {
	case g.missing > 0:
		s.ReportProblem(name, fmt.Sprintf("The MQTT broker has skipped packet identifiers of session %s, so it has probably dropped messages because its queue was full. "+
			"Use MQTT 5, or raise the broker's limits for queued and in-flight messages.", s.session.clientID))
		s.Logger.Debug("the broker skipped packet identifiers", "identifiers", g.missing)
		g.missing = 0
	case !g.seen.IsZero() && s.Now().Sub(g.seen) >= gapReportTime:
		s.ClearProblem(name)
		g.seen = time.Time{}
	}
}

// reportLostSession updates the status after the broker has lost the session and its queue.
func (s *source) reportLostSession() {
	const name = "session"
	switch at := time.UnixMilli(s.lostMs); {
	case s.lostMs == 0:
	case s.Now().Sub(at) < gapReportTime:
		s.ReportProblem(name, fmt.Sprintf("The MQTT broker has lost the session %s, so messages from before %s may be missing. Enable persistence on the broker, and check mqtt.session.expiry.seconds.",
			s.session.clientID, at.UTC().Format(time.RFC3339)))
	default:
		s.ClearProblem(name)
		s.lostMs = 0
	}
}

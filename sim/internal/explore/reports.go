package explore

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// This file has the steps in which the controller acts on reports of broken links and slow disks.

const (
	// reportFor is long enough for the controller to act on any report.
	reportFor   = 6 * time.Second
	reportEvery = 500 * time.Millisecond

	fastSync = time.Millisecond
	slowSync = time.Second
)

// stepsReported visits the reports that the brokers may send. They need not be true.
func (x *worker) stepsReported(c *control, visit func(step)) {
	for i := range Brokers {
		for sources := 1; sources < 1<<Brokers; sources++ {
			if sources>>i&1 == 0 {
				visit(makeStep(stepAvoid, i, sources))
			}
		}
		visit(makeStep(stepDemote, i, 1))
		if c.broker(i).Demoted() {
			visit(makeStep(stepDemote, i, 0))
		}
	}
}

// actedOn takes a step of the group reported.
func (x *worker) actedOn(s state, by step) (state, outcome) {
	o := x.memoized(query{kind: by.kind(), broker: uint8(by.broker()), number: uint16(by.number()), b: s.control}, func() outcome {
		before := x.controls.get(s.control)
		after := x.w.report(before, by)
		o := outcome{none: after == before, b: x.putControl(after)}
		if least := max(2, before.minISR()); by.kind() == stepDemote && len(after.part.ISR) < min(least, len(before.part.ISR)) {
			o.violation = x.putViolation(fmt.Sprintf("C5: a demotion reduces the ISR to %s", members(after.part.ISR)))
		}
		return o
	})
	s.control = o.b
	return s, o
}

// report lets all unfenced brokers send the step's reports for a while, and returns the resulting metadata.
func (w *World) report(c *control, by step) *control {
	m := w.machine(c, nil)
	t := controllerTimes
	for range reportFor / reportEvery {
		for i := range Brokers {
			if !c.broker(i).Fenced {
				m.Handle(t, reportingHeartbeat(c, i, by))
			}
		}
		m.Tick(t)
		t.Mono = t.Mono.Add(reportEvery)
	}
	if m.Image().Offset() == c.img.Offset() {
		return c
	}
	return w.renumbered(c, m.Image())
}

// reportingHeartbeat returns the heartbeat of broker i during a step.
func reportingHeartbeat(c *control, i int, by step) *kmsg.BrokerHeartbeatRequest {
	req := c.heartbeatOf(i)

	links := map[bool][]byte{}
	for peer := range Brokers {
		broken := by.kind() == stepAvoid && peer == by.broker() && by.number()>>i&1 != 0
		if peer != i {
			links[broken] = binary.BigEndian.AppendUint32(links[broken], uint32(idOf(peer)))
		}
	}
	req.UnknownTags.Set(extension.TagReachedBrokers, links[false])
	req.UnknownTags.Set(extension.TagUnreachableBrokers, links[true])

	demotable := true
	sync := fastSync
	if by.kind() == stepDemote && by.broker() == i {
		demotable = by.number() == 1
		sync = slowSync
	}
	latency := binary.BigEndian.AppendUint32([]byte{flag(demotable)}, uint32(sync.Microseconds()))
	req.UnknownTags.Set(extension.TagLatency, binary.BigEndian.AppendUint32(latency, 0))
	return req
}

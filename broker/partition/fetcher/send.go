package fetcher

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// fetchVersion is the version of Fetch that followers send.
const fetchVersion = 17

// fetch sends the next request if it is due and returns the delay until it should run again.
//
// The first request of a session names no partitions. It is small, so the leader admits it
// regardless of client load. It also identifies the sender as a follower, for whose requests the
// leader reserves separate memory.
func (p *peer) fetch() time.Duration {
	const never = time.Hour // until a message arrives
	l, room := p.link, p.updateFull()
	switch {
	case !room:
		mark.Hit("fetcher.memory-full")
		return never
	case l.outstanding >= fetchesMax, l.outstanding > 0 && (l.session == 0 || len(p.due) == 0):
		return never
	case l.outstanding == 0 && p.awaiting > 0 && p.now < p.hold:
		return p.hold.Sub(p.now)
	case l.outstanding == 0 && p.awaiting > 0:
		mark.Hit("fetcher.straggler-skipped")
		p.endRound()
	}
	if l.kafka && !p.mayFetchKafka(l) {
		return never
	}
	epoch := p.f.cfg.BrokerEpoch()
	if epoch < 0 {
		return backoffMin
	}
	if l.session == 0 {
		if len(p.due) > 0 {
			p.forgets, l.broker = nil, epoch
			p.send(l, p.appendFetch(l, epoch, nil, p.f.cfg.WaitMax), request{})
		}
		return never
	}
	asks, number := make([]sentFetch, 0, len(p.due)), p.f.requests.Add(1)
	for _, x := range p.due {
		x.queued = false
		if !x.requestable() {
			continue
		}
		x.armed = true
		x.request = number
		asks = append(asks, sentFetch{h: x.h, ask: x.ask, request: number, directory: x.dir.number})
		x.reporting = false // the fetch carries the position
	}
	clear(p.due)
	p.due = p.due[:0]
	wait := p.f.cfg.WaitMax
	if l.kafka {
		wait = p.forgetUnarmed(asks)
	}
	p.send(l, p.appendFetch(l, epoch, asks, wait), request{asks: asks, forgets: p.forgets})
	p.forgets = nil
	return never
}

// sendReports reports durable ends to the leader in one request.
func (p *peer) sendReports() {
	l := p.link
	if len(p.reports) == 0 || l == nil || l.session == 0 {
		return
	}
	report := kafka.DurableReport{Broker: p.f.cfg.NodeID, BrokerEpoch: p.f.cfg.BrokerEpoch()}
	if report.BrokerEpoch < 0 {
		return
	}
	report.Positions = p.positions
	for _, x := range p.reports {
		if x.gone || !x.reporting {
			continue
		}
		x.reporting = false
		r := &x.report
		report.Positions = append(report.Positions, kafka.ReportedPosition{
			ID: x.h.ID, LeaderEpoch: r.LeaderEpoch, LEO: r.LEO, LastEpoch: r.LastEpoch,
			Durable: r.Durable, DurableEpoch: r.DurableEpoch, LogStart: r.LogStart,
		})
	}
	clear(p.reports)
	p.reports = p.reports[:0]
	if len(report.Positions) > 0 && !l.kafka {
		p.body = report.AppendTo(appendHeader(p.body[:0], kafka.KeyDurableReport, 0, l.correlation, false))
		l.write(p.body)
	}
	p.positions = reuse.Emptied(report.Positions)
}

const keyFetch = 1

// appendHeader starts a frame. link.write fills in its length.
func appendHeader(dst []byte, key, version int16, correlation int32, flexible bool) []byte {
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint16(dst, uint16(key))
	dst = binary.BigEndian.AppendUint16(dst, uint16(version))
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlation))
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(clientID)))
	dst = append(dst, clientID...)
	if flexible {
		dst = append(dst, 0)
	}
	return dst
}

// appendFetch encodes an incremental Fetch request with the changes to the session.
func (p *peer) appendFetch(l *link, brokerEpoch int64, asks []sentFetch, wait time.Duration) []byte {
	be := binary.BigEndian
	b := appendHeader(p.body[:0], keyFetch, fetchVersion, l.correlation+1, true)
	b = be.AppendUint32(b, uint32(wait.Milliseconds()))
	b = be.AppendUint32(b, uint32(p.f.cfg.MinBytes))
	b = be.AppendUint32(b, uint32(bound.Of("fetcher.response-bytes", p.f.allotment().answerBytes, 512, 16384)))
	b = append(b, 0) // isolation level
	b = be.AppendUint32(b, uint32(l.session))
	b = be.AppendUint32(b, uint32(l.epoch))
	topics := func(n int, id func(i int) kafka.TopicPartition, part func(i int)) {
		runs := 0
		for i := range n {
			if i == 0 || id(i).Topic != id(i-1).Topic {
				runs++
			}
		}
		b = binary.AppendUvarint(b, uint64(runs)+1)
		for from := 0; from < n; {
			to := from + 1
			for to < n && id(to).Topic == id(from).Topic {
				to++
			}
			topic := id(from).Topic
			b = append(b, topic[:]...)
			b = binary.AppendUvarint(b, uint64(to-from)+1)
			for ; from < to; from++ {
				part(from)
			}
			b = append(b, 0)
		}
	}
	topics(len(asks), func(i int) kafka.TopicPartition { return asks[i].h.ID }, func(i int) {
		a := &asks[i].ask
		b = be.AppendUint32(b, uint32(asks[i].h.ID.Partition))
		b = be.AppendUint32(b, uint32(a.LeaderEpoch))
		b = be.AppendUint64(b, uint64(a.Offset))
		b = be.AppendUint32(b, uint32(a.LastEpoch))
		b = be.AppendUint64(b, uint64(a.LogStart))
		b = be.AppendUint32(b, uint32(bound.Of("fetcher.partition-bytes", p.f.cfg.PartitionBytes, 128, 8192)))
		b = p.appendPartitionTags(b, &asks[i])
	})
	topics(len(p.forgets), func(i int) kafka.TopicPartition { return p.forgets[i] }, func(i int) {
		b = be.AppendUint32(b, uint32(p.forgets[i].Partition))
	})
	b = append(b, 1) // no rack
	grant := l.grant()
	tags := byte(1)
	if grant.Mode != bundle.ModeNetwork {
		tags++
	}
	b = append(b, tags, 1, 13) // tag 1 (replica state), 13 bytes
	b = be.AppendUint32(b, uint32(p.f.cfg.NodeID))
	b = be.AppendUint64(b, uint64(brokerEpoch))
	b = append(b, 0)
	if grant.Mode != bundle.ModeNetwork {
		b = appendGrant(b, grant)
	}
	return b
}

// appendPartitionTags ends a partition of a request with the durable end and the window of a stream.
func (p *peer) appendPartitionTags(b []byte, s *sentFetch) []byte {
	window, tags := p.f.allotment().windowBytes, byte(1)
	if window > 0 {
		tags++
	}
	b = binary.AppendUvarint(append(b, tags), kafka.TagDurable)
	b = kafka.AppendDurable(append(b, kafka.TagDurableBytes), s.ask.Durable, s.ask.DurableEpoch)
	if window == 0 {
		return b
	}
	b = binary.AppendUvarint(b, extension.TagStreamWindow)
	b = binary.BigEndian.AppendUint32(append(b, 8), uint32(s.directory))
	return binary.BigEndian.AppendUint32(b, uint32(window))
}

// send writes a request that expects a response.
func (p *peer) send(l *link, frame []byte, r request) {
	if invariant.Enabled {
		p.auditRequest(l, frame, r)
	}
	p.body = frame
	l.correlation++
	r.correlation = l.correlation
	l.outstanding++
	if l.epoch == 0 {
		l.epoch = bound.Raise[int32]("session.follower-epoch", 1, math.MaxInt32) - 1
	}
	if l.epoch++; l.epoch <= 0 { // the epoch wraps from the greatest int32 to 1
		mark.Hit("fetcher.session-epoch-wrapped")
		l.epoch = 1
	}
	l.push(r)
	l.write(frame)
}

package repair

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// handOverEvery is the interval between the handovers during a rewrite.
const handOverEvery = time.Second

// handOver asks the controller to elect an intact member of the ISR if this broker leads the
// partition. Without such a member the broker keeps leading, and serves everything but the holes.
//
// A preferred replica that does not lead sends the request too. The controller rejects it, but learns
// that it must not elect this replica yet.
func (a *attempt) handOver() {
	if mixed.Active(a.s.cfg.Mixed, a.s.cfg.Manager.Image()) { // Kafka's controller has no such request
		return
	}
	if !slices.ContainsFunc(a.c.known, func(h logdir.Hole) bool { return h.To > a.v.Start }) {
		return
	}
	p := a.partition()
	var successors []int32
	switch {
	case p.Leader == a.s.cfg.NodeID:
		successors = a.intact(slices.DeleteFunc(a.peers(), func(b int32) bool { return !p.InISR(b) }))
	case p.Leader != metaimage.NoLeader && a.mayBePreferred(p):
		successors = []int32{p.Leader}
	}
	if len(successors) == 0 {
		return
	}
	req := kafka.HandOverRequest(a.s.cfg.NodeID, a.s.cfg.Controller.BrokerEpoch(), a.h.ID, p.LeaderEpoch, successors)
	resp, _ := a.s.cfg.Controller.Forward(req, requestTimeout) // the next attempt repeats a failed request
	if r, ok := resp.(*kmsg.AlterPartitionResponse); ok && len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
		if result := r.Topics[0].Partitions[0]; result.ErrorCode == 0 {
			a.s.cfg.Events.Emit(HandedOver{Replica: a.replica(), Leader: result.LeaderID})
		}
	}
}

// mayBePreferred reports whether a preferred leader election can choose this replica.
func (a *attempt) mayBePreferred(p *metaimage.Partition) bool {
	img := a.s.cfg.Manager.Image()
	return p.Replicas[0] == a.s.cfg.NodeID || leaderracks.Of(img, a.h.Topic).Includes(img, a.s.cfg.NodeID)
}

// handOverUntil repeats the handovers of all replicas with holes until done is closed. A rewrite can take
// hours, during which the controller or an operator could elect the preferred replicas again.
func (s *Service) handOverUntil(done <-chan struct{}) {
	for s.cfg.Clock.Sleep(handOverEvery, done) && !s.stopped() {
		for _, p := range s.corrupt() {
			h := s.cfg.Manager.Find(p.ID())
			v, err := p.View()
			if err != nil || h == nil || h.Partition() != p {
				continue // the replica is opening or closing
			}
			a := &attempt{s: s, h: h, p: p, v: v, c: &repairCase{}}
			for _, l := range holesOf(v) {
				a.c.known = append(a.c.known, l.Hole)
			}
			a.handOver()
		}
	}
}

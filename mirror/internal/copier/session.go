package copier

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/mirroring"
)

// position is what a fetch request states about a partition.
type position struct {
	offset           int64
	epoch, lastEpoch int32
	bytesMax         int32
}

// session is the client side of a fetch session (KIP-227), with which idle partitions cost nothing.
type session struct {
	id, epoch int32
	turn      int // rotates the partitions of full requests, so that a full response starves none
}

// reset makes the next request a full one, which replaces the session.
func (s *session) reset() { s.epoch = 0 }

// request returns the next request for the partitions that are ready. It returns nil if there are none.
func (s *session) request(partitions []*partition, bytesMax int32) *kmsg.FetchRequest {
	if !slices.ContainsFunc(partitions, func(p *partition) bool { return p.ready }) {
		return nil
	}
	req := mirroring.NewFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionID, req.SessionEpoch = mirroring.FetchWaitMs, 1, bytesMax, s.id, s.epoch
	if s.epoch == 0 {
		s.turn++
	}
	for i := range partitions {
		p := partitions[(i+s.turn)%len(partitions)]
		known := p.inSession && s.epoch > 0
		if p.inSession = p.ready; !p.ready {
			if known {
				forget(req, p)
			}
			continue
		}
		if want := (position{p.offset(), p.Source.Epoch, p.epoch, p.bytesMax}); !known || want != p.sent {
			p.sent = want
			include(req, p)
		}
	}
	return req
}

func include(req *kmsg.FetchRequest, p *partition) {
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Source.Topic {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.Source.Topic, TopicID: p.Source.ID})
	}
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.CurrentLeaderEpoch, part.LastFetchedEpoch, part.PartitionMaxBytes = p.Source.Partition, p.sent.offset, p.sent.epoch, p.sent.lastEpoch, p.sent.bytesMax
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, part)
}

func forget(req *kmsg.FetchRequest, p *partition) {
	if n := len(req.ForgottenTopics); n == 0 || req.ForgottenTopics[n-1].Topic != p.Source.Topic {
		req.ForgottenTopics = append(req.ForgottenTopics, kmsg.FetchRequestForgottenTopic{Topic: p.Source.Topic, TopicID: p.Source.ID})
	}
	t := &req.ForgottenTopics[len(req.ForgottenTopics)-1]
	t.Partitions = append(t.Partitions, p.Source.Partition)
}

// responded advances the session. A broker that keeps no session returns the ID 0.
func (s *session) responded(id int32) {
	if s.id = id; id == 0 {
		s.epoch = 0
		return
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
}

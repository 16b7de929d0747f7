package repair

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/protocol/repairapi"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// digestBytesMax and digestsMax limit the work and the response size of one OpDigest.
	digestBytesMax = 16 << 20
	digestsMax     = 50_000
	// copyLease is how long the compaction of a log is postponed after a request for its whole copy.
	copyLease = 2 * requestTimeout
)

// Serve handles an authorized request. It blocks on disk I/O.
func (s *Service) Serve(req repairapi.Request) (*repairapi.Response, error) {
	if req.Op == repairapi.OpCleaned {
		return &repairapi.Response{Cleaned: s.cleanedOffsets(req.Logs)}, nil
	}
	h := s.cfg.Manager.Find(kafka.TopicPartition{Topic: req.TopicID, Partition: req.Partition})
	if h == nil {
		return nil, fmt.Errorf("broker %d has no open replica of this partition", s.cfg.NodeID)
	}
	p := h.Partition()
	version := p.Version()
	v, err := p.View()
	if err != nil {
		return nil, err
	}
	resp := &repairapi.Response{Start: v.Start, End: v.End}
	switch req.Op {
	case repairapi.OpAcceptLoss:
		s.acceptLoss(h.ID, req.Lost)
		s.status(h.ID, v, resp)
	case repairapi.OpStatus:
		s.status(h.ID, v, resp)
	case repairapi.OpDigest:
		if req.From < v.Start { // the digest starts at the local start, which a tiered log's holes can precede
			resp.Corrupt = slices.DeleteFunc(s.corruptRecords(h.ID, v), func(r repairapi.Range) bool { return r.First >= v.Start })
		}
		err = digest(p, v, req.From, resp)
	case repairapi.OpCopy:
		err = s.copy(h, v, &req, resp)
		if version >= 0 && version == p.Version() {
			resp.Version = fmt.Sprint(s.cfg.Controller.BrokerEpoch(), " ", p.Dir().Path(), " ", version)
		}
	default:
		err = fmt.Errorf("the operation %q is not supported", req.Op)
	}
	return resp, err
}

// corruptRecords returns the offsets of a replica's holes, except for deleted offsets.
func (s *Service) corruptRecords(id kafka.TopicPartition, v *logdir.CleanView) repairapi.Ranges {
	p := s.cfg.Manager.Image().Partition(id)
	if p == nil {
		return corruptOffsets(v, v.Start)
	}
	return corruptOffsets(v, logStart(v, p.Root))
}

func (s *Service) status(id kafka.TopicPartition, v *logdir.CleanView, resp *repairapi.Response) {
	resp.Corrupt = s.corruptRecords(id, v)
	if len(resp.Corrupt) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.accepted[id] == nil { // otherwise the outcome is about to change
		o := s.outcomes[id]
		resp.Missing, resp.Unreachable, resp.Problem = o.missing, o.unreachable, o.problem
	}
}

// acceptLoss passes an operator's consent to the repair goroutine, if the replica has holes.
func (s *Service) acceptLoss(id kafka.TopicPartition, lost repairapi.Ranges) {
	s.mu.Lock()
	if _, corrupt := s.outcomes[id]; corrupt && len(lost) > 0 {
		s.accepted[id], s.outcomes[id] = lost, outcome{}
	}
	s.mu.Unlock()
	select {
	case s.cfg.Wake <- struct{}{}:
	default:
	}
}

// copy returns verified batches to another broker, or the next offset that it may be able to return.
func (s *Service) copy(h *shard.Handle, v *logdir.CleanView, req *repairapi.Request, resp *repairapi.Response) (err error) {
	if req.Whole {
		now := s.cfg.Clock.Mono()
		s.mu.Lock()
		s.copied[h.ID] = now
		s.mu.Unlock()
	}
	if first := v.Segments[0].Base; req.From < first || req.From >= v.End {
		resp.Next = first
		return nil
	}
	resp.Data, err = v.Batches(req.From, min(max(req.MaxBytes, 0), bound.Of("repair.piece-bytes", pieceBytes, 256, 4096)))
	if hole := new(logdir.HoleError); errors.As(err, &hole) {
		resp.Next = hole.To
		return nil
	}
	if err != nil {
		return err
	}
	resp.Compacted = h.Settings().Compacted || v.Cleaned > req.From
	if req.Whole {
		resp.Aborted, err = abortedIn(v, req.From, resp.Data)
	}
	return err
}

// abortedIn returns the encoded transaction index entries that overlap verified batches.
func abortedIn(v *logdir.CleanView, from int64, batches []byte) (entries []byte, err error) {
	var last batch.Header
	for len(batches) > 0 {
		last, _, batches, _ = batch.Next(batches) // verified
	}
	list, err := v.Aborted(from, last.NextOffset())
	for _, t := range list {
		entries = seglog.AppendTxnEntry(entries, t)
	}
	return entries, err
}

// BeingCopied reports whether another broker is copying the whole log. Compaction would make that
// broker start again.
func (s *Service) BeingCopied(id kafka.TopicPartition) bool {
	if s == nil {
		return false
	}
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	last, ok := s.copied[id]
	if ok && now.Sub(last) > copyLease {
		delete(s.copied, id)
		return false
	}
	return ok
}

// digest verifies a limited number of batches, and summarizes the committed ones in plaintext.
func digest(p *logdir.Partition, v *logdir.CleanView, from int64, resp *repairapi.Response) error {
	resp.End, resp.Next = min(p.HighWatermark(), v.End), max(from, v.Start)
	for resp.Next < resp.End && resp.Bytes < digestBytesMax && len(resp.Data) < bound.Of("repair.digests", digestsMax, 1, 16)*repairapi.DigestBytes {
		batches, err := v.Batches(resp.Next, bound.Of("repair.piece-bytes", pieceBytes, 256, 4096))
		switch hole := new(logdir.HoleError); {
		case errors.As(err, &hole):
			p.Suspect(hole.From) // the bytes may have become readable
			resp.Corrupt, resp.Next = resp.Corrupt.Add(max(hole.From, v.Start), hole.To-1), hole.To
		case errors.Is(err, logdir.ErrChanged) || errors.Is(err, logdir.ErrOutOfRange):
			return nil // the next request takes a new view
		case err != nil:
			return err
		}
		resp.Bytes += int64(len(batches))
		for len(batches) > 0 {
			h, b, rest, _ := batch.Next(batches) // verified
			if h.Unchanged() && h.NextOffset() <= resp.End {
				plain, _, err := p.Keys().Plain(h, b, p.ID())
				if err != nil {
					return fmt.Errorf("cannot decrypt offset %d: %w", h.BaseOffset, err)
				}
				resp.Data = repairapi.Digest{Offset: h.BaseOffset, Records: h.Count, LeaderEpoch: h.LeaderEpoch, Checksum: plain.CRC}.Append(resp.Data)
			}
			batches, resp.Next = rest, h.NextOffset()
		}
	}
	return nil
}

package backup

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
)

// holdMax is the longest time for which a hold can delay acknowledgements.
const holdMax = time.Second

// holdRequest starts or releases a hold.
type holdRequest struct {
	ID      uint64
	Timeout time.Duration `json:",omitempty"`
}

// released is the response to opRelease.
type released struct {
	// Held reports that the hold lasted until this request.
	Held  bool
	Notes []catalog.Note
}

func (s *Service) hold(r holdRequest) (struct{}, error) {
	s.cfg.Manager.Hold(r.ID, min(r.Timeout, holdMax))
	return struct{}{}, nil
}

func (s *Service) release(r holdRequest) (released, error) {
	logs, held := s.cfg.Manager.Release(r.ID)
	notes := make([]catalog.Note, len(logs))
	for i := range logs {
		notes[i] = catalog.Note(logs[i])
	}
	return released{held, notes}, nil
}

// instant is the state of the cluster during one hold.
type instant struct {
	timeMs int64
	img    *metaimage.Image
	// notes has the partitions that take part.
	notes map[kafka.TopicPartition]catalog.Note
	// outdated has the partitions that cannot take part until their manifests are rebuilt.
	outdated []kafka.TopicPartition
	// problem is the reason why a broker did not take part, or nil.
	problem error
}

// errRetry marks the failures that are likely to end with an election or a restart.
var errRetry = errors.New("the cluster is changing")

// capture takes the state of the cluster at one instant. If a leader does not respond, it fails
// with errRetry, unless partial is set.
func (c *coordinator) capture(img *metaimage.Image, partial bool) (*instant, error) {
	// The ping opens the connections, and keeps a failed broker from prolonging the others' holds.
	var brokers []int32
	var problem error
	for _, r := range callAll[any](c.s, leadersOf(img), holdMax, opPing, func(int32) any { return nil }) {
		if problem = cmp.Or(problem, r.err); r.err == nil {
			brokers = append(brokers, r.broker)
		}
	}
	if problem != nil && !partial {
		return nil, fmt.Errorf("%w: %w", errRetry, problem)
	}
	for timeout := min(max(c.s.cfg.Settings.Hold, 4*c.lastHold), holdMax); ; timeout = min(2*timeout, holdMax) {
		x, err := c.holdAll(brokers, timeout)
		if err == nil {
			x.problem = problem
			return x, nil
		}
		if timeout == holdMax || !errors.Is(err, errHoldExpired) {
			return nil, err
		}
		if !c.s.cfg.Clock.Sleep(timeout, c.s.ctx.Done()) { // lets the delayed requests complete
			return nil, c.s.ctx.Err()
		}
	}
}

var errHoldExpired = errors.New("the brokers and the controller did not respond within the hold")

// holdAll performs steps 1 to 3 of a cut.
func (c *coordinator) holdAll(brokers []int32, timeout time.Duration) (*instant, error) {
	s, request := c.s, holdRequest{ID: c.s.newID(), Timeout: timeout}
	body := func(int32) any { return request }
	x := &instant{notes: map[kafka.TopicPartition]catalog.Note{}}
	x.timeMs, _ = s.wall()
	s.cfg.Events.Emit(Started{TimeMs: x.timeMs})
	began := s.cfg.Clock.Mono()
	var err error
	for _, r := range callAll[struct{}](s, brokers, timeout, opHold, body) {
		err = cmp.Or(err, r.err)
	}
	if err == nil {
		entry := s.cfg.Metadata.Load().NextEntry(catalog.EntryHold, binary.BigEndian.AppendUint64(nil, request.ID))
		x.img, err = s.commit(entry, began.Add(timeout).Sub(s.cfg.Clock.Mono()))
	}
	took := s.cfg.Clock.Mono().Sub(began)
	replies := callAll[released](s, brokers, requestTimeout, opRelease, body)
	if err != nil {
		return nil, fmt.Errorf("%w of %v: %w", errHoldExpired, timeout, err)
	}
	for _, r := range replies {
		switch {
		case r.err != nil:
			return nil, fmt.Errorf("%w: %w", errRetry, r.err)
		case !r.result.Held:
			return nil, fmt.Errorf("%w of %v on broker %d", errHoldExpired, timeout, r.broker)
		}
		for _, n := range r.result.Notes {
			x.add(r.broker, n)
		}
	}
	c.lastHold = took
	return x, nil
}

// add accepts a broker's note if the broker was the leader throughout the hold.
func (x *instant) add(broker int32, n catalog.Note) {
	p := x.img.Partition(n.ID)
	if p == nil || p.Leader != broker || p.LeaderEpoch != n.LeaderEpoch {
		return
	}
	if root := archive.TieredRoot(p); root != nil {
		if root.LeaderEpoch < 0 && n.Start > root.Next() { // a recovery of the quorum has lost the commits between them
			x.outdated = append(x.outdated, n.ID)
			return
		}
		n.Start = max(n.Start, root.Next())
	}
	n.End = max(n.End, n.Start)
	x.notes[n.ID] = n
}

// leadersOf returns the brokers that lead a partition, in ascending order.
func leadersOf(img *metaimage.Image) (brokers []int32) {
	for _, t := range img.Topics() {
		for _, p := range t.Partitions() {
			if i, found := slices.BinarySearch(brokers, p.Leader); !found && p.Leader != metaimage.NoLeader {
				brokers = slices.Insert(brokers, i, p.Leader)
			}
		}
	}
	return brokers
}

func (s *Service) newID() uint64 { return catalog.NewObject(0, s.cfg.Entropy).Random }

package uplink

import (
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// idBlocks holds the producer ids that this broker may issue: a current block and a reserve block.
// They are kept only in memory. A restarted broker requests new blocks, so no id is issued twice.
type idBlocks struct {
	mu      sync.Mutex
	current idBlock
	reserve idBlock
	low     chan struct{} // capacity 1; signaled when a block is needed
	arrived chan struct{} // closed and replaced when a block arrives
}

type idBlock struct{ next, end int64 }

func (b idBlock) left() int64 { return b.end - b.next }

func (s *idBlocks) init() { s.low, s.arrived = make(chan struct{}, 1), make(chan struct{}) }

// NextProducerID returns a producer id that has never been issued. If none is available, it waits
// for a block until wait has passed or stop is closed.
func (u *Uplink) NextProducerID(wait time.Duration, stop <-chan struct{}) (int64, error) {
	id, arrived := u.ids.next()
	if arrived == nil {
		return id, nil
	}
	timer := u.cfg.Clock.NewTimer(wait)
	defer timer.Stop()
	for arrived != nil {
		select {
		case <-arrived:
		case <-timer.C():
			return 0, fmt.Errorf("next producer id: %w", ErrTimeout)
		case <-stop:
			return 0, errStopped
		case <-u.stop:
			return 0, ErrClosed
		}
		id, arrived = u.ids.next()
	}
	return id, nil
}

// next returns an id. If none is available, it returns a channel that is closed when a block
// arrives.
func (s *idBlocks) next() (id int64, arrived <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current.left() == 0 {
		s.current, s.reserve = s.reserve, idBlock{}
	}
	if s.reserve.left() == 0 {
		select {
		case s.low <- struct{}{}:
		default:
		}
	}
	if s.current.left() == 0 {
		return 0, s.arrived
	}
	s.current.next++
	return s.current.next - 1, nil
}

// allocate is the goroutine that requests blocks as needed.
func (u *Uplink) allocate() {
	var l *link
	defer func() { u.hangUp(l) }()
	var b backoff
	for {
		select {
		case <-u.stop:
			return
		case <-u.ids.low:
		}
		for u.ids.wanted() {
			err := u.allocateBlock(&l)
			if err == nil {
				b = backoff{}
				continue
			}
			if !u.wait(&b, "AllocateProducerIds", err, nil) {
				return
			}
		}
	}
}

func (s *idBlocks) wanted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reserve.left() == 0
}

// allocateBlock requests one block and stores it as the current or the reserve block.
func (u *Uplink) allocateBlock(l **link) error {
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID, req.BrokerEpoch = u.cfg.NodeID, u.BrokerEpoch()
	if req.BrokerEpoch < 0 {
		return fmt.Errorf("allocate producer ids: the broker is not registered")
	}
	next, resp, err := u.call(*l, req, requestTimeout)
	*l = next
	if err != nil {
		return err
	}
	r, ok := resp.(*kmsg.AllocateProducerIDsResponse)
	if !ok {
		return fmt.Errorf("allocate producer ids: unexpected response type %T", resp)
	}
	if err := wireError("allocate producer ids", r.ErrorCode); err != nil {
		return err
	}
	if r.ProducerIDStart < 0 || r.ProducerIDLen <= 0 {
		return fmt.Errorf("allocate producer ids: invalid block of %d ids at %d", r.ProducerIDLen, r.ProducerIDStart)
	}
	s := &u.ids
	s.mu.Lock()
	defer s.mu.Unlock()
	block := idBlock{r.ProducerIDStart, r.ProducerIDStart + int64(r.ProducerIDLen)}
	if s.current.left() == 0 {
		s.current = block
	} else {
		s.reserve = block
	}
	close(s.arrived)
	s.arrived = make(chan struct{})
	return nil
}

package aim

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/fault"
)

// dam holds all messages of one kind while the cluster changes, and then delivers them in random
// order. A stale message then arrives while its successor is outstanding, which a single held
// message rarely does.
func (a *Aimer) dam(s *fault.Site) {
	m, ok := a.await(s, &a.dams.lottery, "aim.dam")
	if !ok {
		return
	}
	d := a.dams.open(m)
	drain := func() {
		for _, release := range a.dams.close(d) {
			release()
		}
	}
	defer drain()
	defer a.World.Timebase().AfterFunc(stallMax, drain).Stop() // a fault may take much longer
	switch draw := s.Rand.IntN(4); {
	case draw == 0:
		a.change(s, m)
	case a.evicts(s, m):
	case draw <= 2 && a.movesRoles():
		a.bounce(s, m)
	}
	s.Hold(about(s, 20*time.Millisecond, 700*time.Millisecond))
	held := slices.Clone(a.dams.close(d))
	s.Trace("delivers %d of the kind %s", len(held), m.kind)
	s.Rand.Shuffle(len(held), func(i, j int) { held[i], held[j] = held[j], held[i] })
	for _, release := range held {
		release()
		s.Hold(about(s, 50*time.Microsecond, 10*time.Millisecond))
	}
}

// bounce moves the leaderships of one end of a message away and back.
func (a *Aimer) bounce(s *fault.Site, m moment) {
	n := m.node
	if m.peer != nil && (m.control || s.Rand.IntN(3) > 0) { // the sender remembers its request
		n = m.peer
	}
	if led := some(s, a.ledBy(n)); a.elect(s, led, nil) && s.Hold(about(s, 20*time.Millisecond, 700*time.Millisecond)) {
		a.elect(s, led, n)
	}
}

// damWeight returns the weight of an API for dams, given its weight for holds. Dams favor the
// requests between coordinators and leaders. They omit the messages that a role needs to move.
func damWeight(key int16, weight int, control, client bool) int {
	switch key := kmsg.Key(key); {
	case control && key != kmsg.AlterPartition && key != kmsg.AllocateProducerIDs:
		return 0
	case client:
		return weight / 4
	case control || key == kmsg.Fetch || key < 0 || key > kmsg.MaxKey:
		return 1
	}
	return weight
}

// dams holds the dams that are in place.
type dams struct {
	lottery lottery

	mu   sync.Mutex
	list []*dam
}

// dam holds the messages of one kind.
type dam struct {
	kind string
	held []func()     // their release functions
	seen func(moment) // see watch; may be nil
}

// open places a dam for the kind of a held message.
func (ds *dams) open(m moment) *dam {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d := &dam{kind: m.kind, held: []func(){m.release}}
	ds.list = append(ds.list, d)
	return d
}

// close removes a dam, and returns the release functions of its messages. It may be called
// repeatedly.
func (ds *dams) close(d *dam) []func() {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	ds.list = slices.DeleteFunc(ds.list, func(other *dam) bool { return other == d })
	return d.held
}

// offer passes a message to the dam of its kind, or else to the lottery. It calls take if the message
// is held.
func (ds *dams) offer(kind string, weight int, take func() moment) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if i := slices.IndexFunc(ds.list, func(d *dam) bool { return d.kind == kind }); i >= 0 {
		d, m := ds.list[i], take()
		if d.held = append(d.held, m.release); d.seen != nil {
			d.seen(m)
			d.seen = nil
		}
		return
	}
	ds.lottery.offer(kind, weight, take)
}

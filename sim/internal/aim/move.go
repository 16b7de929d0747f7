package aim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	// operatorHost is the host from which elections are requested.
	operatorHost = "aim"
	// requestMax is the timeout of a connection to the controller, and of a request.
	requestMax = 500 * time.Millisecond
	// cutLeast and cutMost limit the time for which a node is cut off. A broker is fenced after 300 ms.
	cutLeast, cutMost = 400 * time.Millisecond, 1500 * time.Millisecond
	// rejoinMax is the time for which a round waits until a former leader is back in the ISR.
	rejoinMax  = 1500 * time.Millisecond
	rejoinPoll = 25 * time.Millisecond
)

// partition identifies a partition.
type partition struct {
	topic  string
	number int32
}

// movesRoles reports whether a role can move to another node.
func (a *Aimer) movesRoles() bool { return len(a.World.Nodes()) > 1 }

// change changes the cluster while a message or a goroutine is held. It usually moves a role.
func (a *Aimer) change(s *fault.Site, m moment) {
	switch draw := s.Rand.IntN(10); {
	case draw == 0 && m.peer != nil: // a request outlives the process that sent it
		a.strike(s, m.peer)
	case draw <= 1:
		a.strike(s, m.node)
	case a.evicts(s, m):
	case draw > 2 && a.movesRoles():
		a.move(s, m)
	}
}

// strike injects one of the allowed faults into a node.
func (a *Aimer) strike(s *fault.Site, n *world.Node) {
	if len(a.strikes) > 0 {
		f := a.strikes[s.Rand.IntN(len(a.strikes))]
		s.Trace("%s on %s", f.Name, n.Host)
		s.Node = n
		f.Strike(s)
	}
}

// move takes roles from one end of a moment, and in half of the rounds gives them back. No process
// ends.
func (a *Aimer) move(s *fault.Site, m moment) {
	back, cut := s.Rand.IntN(2) == 0, a.cuts && s.Rand.IntN(3) == 0
	if m.control && a.cuts && (m.peer == nil || s.Rand.IntN(3) == 0) {
		a.moveController(s, back)
		return
	}
	from, to := m.node, m.peer
	if to != nil && (m.control || s.Rand.IntN(3) == 0) {
		from, to = to, from
	}
	if cut {
		led := a.ledBy(from)
		a.cutOff(s, from, m.release)
		if back && a.awaitISR(s, led, from) {
			a.elect(s, led, from)
		}
		return
	}
	led := some(s, a.ledBy(from))
	if len(led) == 0 { // the node can only gain roles
		from, to = s.Node, from
		led = some(s, a.ledBy(from))
	} else if s.Rand.IntN(2) == 0 {
		to = nil
	}
	if a.elect(s, led, to) && back && s.Hold(about(s, 2*time.Millisecond, time.Second)) {
		a.elect(s, led, from)
	}
}

// moveController cuts off the active controller. If again is true, it also cuts off the successor, so
// that the first controller may return.
func (a *Aimer) moveController(s *fault.Site, again bool) {
	if first := a.Controller(); first != nil {
		a.cutOff(s, first, func() {})
		if second := a.Controller(); again && second != first && s.Hold(about(s, 50*time.Millisecond, time.Second)) {
			a.cutOff(s, second, func() {})
		}
	}
}

// cutOff partitions a node from the active controller or from all nodes, until it has lost its roles.
// Clients still reach the node, which does not know that it was deposed. In one of three rounds,
// cutOff calls deposed in that state.
func (a *Aimer) cutOff(s *fault.Site, n *world.Node, deposed func()) {
	others := slices.DeleteFunc(slices.Clone(a.World.Nodes()), func(other *world.Node) bool { return other == n })
	if c := a.Controller(); s.Rand.IntN(2) == 0 && c != nil && c != n {
		others = []*world.Node{c}
	}
	var hosts []string
	for _, other := range others {
		a.World.Fabric.Partition(n.Host, other.Host)
		defer a.World.Fabric.Heal(n.Host, other.Host)
		hosts = append(hosts, other.Host)
	}
	d := s.Between(cutLeast, cutMost)
	s.Trace("%s is cut off from %v for %v", n.Host, hosts, d)
	s.Hold(d * 4 / 5)
	if s.Rand.IntN(3) == 0 {
		deposed()
	}
	s.Hold(d / 5)
}

// ledBy returns the partitions that a node leads.
func (a *Aimer) ledBy(n *world.Node) (led []partition) {
	for name, t := range a.Image().Topics() {
		for number, p := range t.Partitions() {
			if p.Leader == n.ID {
				led = append(led, partition{name, number})
			}
		}
	}
	return led
}

// some returns all partitions or, in one of three rounds, about half of them.
func some(s *fault.Site, all []partition) []partition {
	if s.Rand.IntN(3) > 0 {
		return all
	}
	return slices.DeleteFunc(all, func(partition) bool { return s.Rand.IntN(2) == 0 })
}

// awaitISR waits until a node is in the ISR of the partitions, or for rejoinMax. It returns false if
// faults end first.
func (a *Aimer) awaitISR(s *fault.Site, of []partition, n *world.Node) bool {
	for range rejoinMax / rejoinPoll {
		img := a.Image()
		if !slices.ContainsFunc(of, func(p partition) bool {
			t := img.TopicByName(p.topic)
			return t != nil && t.Partition(p.number) != nil && !slices.Contains(t.Partition(p.number).ISR, n.ID)
		}) {
			break
		}
		if !s.Hold(rejoinPoll) {
			return false
		}
	}
	return !stopped(s)
}

// elect moves the leadership of partitions to another member of the ISR, as an operator does: it
// reorders the replicas and elects the preferred leader. It prefers the node to, which may be nil.
// It reports whether the controller responded.
func (a *Aimer) elect(s *fault.Site, partitions []partition, to *world.Node) bool {
	reorder, elect := kmsg.NewPtrAlterPartitionAssignmentsRequest(), kmsg.NewPtrElectLeadersRequest()
	reorder.TimeoutMillis, elect.TimeoutMillis, elect.Version = int32(requestMax.Milliseconds()), int32(requestMax.Milliseconds()), 2
	var moves []string
	for _, p := range partitions { // sorted by topic
		replicas := a.reordered(s, p, to)
		if replicas == nil {
			continue
		}
		if n := len(elect.Topics); n == 0 || elect.Topics[n-1].Topic != p.topic {
			reorder.Topics = append(reorder.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: p.topic})
			elect.Topics = append(elect.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.topic})
		}
		r, e := &reorder.Topics[len(reorder.Topics)-1], &elect.Topics[len(elect.Topics)-1]
		r.Partitions = append(r.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p.number, Replicas: replicas})
		e.Partitions = append(e.Partitions, p.number)
		a.Reassigns(p.topic, p.number, replicas)
		moves = append(moves, fmt.Sprintf("%s/%d:n%d", p.topic, p.number, replicas[0]))
	}
	if len(moves) == 0 {
		return false
	}
	s.Trace("elects %v", moves)
	if err := a.request(s, reorder, elect); err != nil {
		s.Trace("%v", err)
		return false
	}
	a.World.Marks.Counter("aim.elect").Hit(fmt.Sprint(moves))
	return true
}

// reordered returns the replicas of a partition with its next leader first. It returns nil if there
// is no candidate, if to already leads, or if a reassignment is in progress.
func (a *Aimer) reordered(s *fault.Site, of partition, to *world.Node) []int32 {
	t := a.Image().TopicByName(of.topic)
	if t == nil {
		return nil
	}
	p := t.Partition(of.number)
	if p == nil || len(p.ISR) < 2 || len(p.Adding)+len(p.Removing) > 0 || to != nil && p.Leader == to.ID {
		return nil
	}
	candidates := slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return id == p.Leader })
	next := candidates[s.Rand.IntN(len(candidates))]
	if to != nil && slices.Contains(candidates, to.ID) {
		next = to.ID
	}
	return append([]int32{next}, slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == next })...)
}

// request sends requests directly to the active controller, because a broker's connection to the
// controller may be held.
func (a *Aimer) request(s *fault.Site, requests ...kmsg.Request) error {
	controller := a.Controller()
	if controller == nil {
		return errors.New("no controller is active")
	}
	conn, err := a.World.Fabric.Join(operatorHost, nil).Dial(controller.Host+":"+strconv.Itoa(world.ControllerPort), requestMax, s.Stop)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // nothing more is sent
	client := uplink.NewClient(conn)
	for _, req := range requests {
		if _, err := client.RoundTrip(req, requestMax); err != nil {
			return fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
		}
	}
	return nil
}

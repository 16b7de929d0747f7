package replica

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/simhook/guard"
	"pgregory.net/rapid"
)

// node is a broker of the cluster, with its disk and, while it runs, its replica.
type node struct {
	id    int32
	life  uint64
	r     *Replica // nil while it is down
	disk  *memDisk
	epoch int64
	seen  int // the index of its image
	first int // the index of the image with its registration
	ready Ready
	// The result of recovery, which is kept until the replica joins the ISR.
	standing seglog.Standing
	cut      bool // bytes at the end failed their checks
	hole     bool
	harmed   bool // it lost synced data and has not joined the ISR since
}

// message is a message in flight. It may be lost, duplicated or reordered.
type message struct {
	kind     string // fetch, response, report, proposal, result
	from, to int32
	life     uint64 // incarnation of the node that is to receive a response or a result
	position Position
	ask      Ask
	response Answer
	entries  []seglog.Batch
	data     []byte
	proposal Proposal
	result   ProposalResult
}

// cluster holds three brokers, a controller and the observed history of the log: the committed
// records and every batch ever written.
type cluster struct {
	t         tester
	pick      func(n int, what string) int // returns a number from 0 to n-1
	out       guard.Set
	now       Times
	nodes     [3]*node
	ctl       plainController
	messages  []message
	committed map[int64]entry
	written   map[[2]int64]entry // by epoch and offset
	before    map[[2]int64]int32 // the epoch of the preceding batch
	token     uint64
	value     uint64
	waits     map[uint64]pendingRequest
	deleted   int64 // the log start offset that a DeleteRecords acknowledged
	harm      int   // number of disks that lost synced data
	harmMax   int
}

// pendingRequest is a request that waits for its ack.
type pendingRequest struct {
	value  uint64
	acks   int8
	offset int64 // of a DeleteRecords, else -1
}

// tester fails a run.
type tester interface {
	Fatalf(format string, args ...any)
}

func newCluster(t tester, out guard.Set, unclean bool, pick func(n int, what string) int) *cluster {
	c := &cluster{
		t: t, pick: pick, out: out, committed: map[int64]entry{}, written: map[[2]int64]entry{}, before: map[[2]int64]int32{}, waits: map[uint64]pendingRequest{},
	}
	isr := [][]int32{{0, 1, 2}, {0, 1}}[pick(2, "isr")]
	c.ctl.images = []image{{leader: -1, isr: isr, marks: map[int32]doubt{}, minISR: 1 + pick(2, "min")}}
	c.harmMax, c.ctl.unclean = pick(2, "harms"), unclean
	if unclean {
		c.harmMax = 5
	}
	for i := range c.nodes {
		c.nodes[i] = &node{id: int32(i), disk: newMemDisk(t, c.appended)}
	}
	for _, n := range c.nodes {
		c.start(n)
		c.learn(n, len(c.ctl.images)-1)
	}
	return c
}

// appended checks P3: an epoch and an offset identify one sequence of batches.
func (c *cluster) appended(offset int64, e entry, before int32) {
	key := [2]int64{int64(e.epoch), offset}
	if old, ok := c.written[key]; ok && old != e {
		c.t.Fatalf("epoch %d offset %d was %d and is %d", e.epoch, offset, old.value, e.value)
	}
	c.written[key] = e
	if old, ok := c.before[key]; ok && old != before && old != NoEpoch && before != NoEpoch {
		c.t.Fatalf("epoch %d offset %d came after epoch %d, and comes after %d", e.epoch, offset, old, before)
	}
	if before != NoEpoch {
		c.before[key] = before
	}
}

// start recovers the node's log, registers the node and applies the role from the image with that
// registration.
func (c *cluster) start(n *node) {
	st := n.disk.state(n.cut, n.hole)
	st.Evidence.Recorded = n.standing
	n.standing = seglog.Classify(kafka.DurabilitySync, st.Evidence)
	n.cut, n.hole = false, false
	n.life++
	n.epoch = c.ctl.register(n.id, n.standing, doubt{st.Evidence.LastEpoch, st.End})
	n.first = len(c.ctl.images) - 1
	cfg := testConfig()
	cfg.NodeID, cfg.Incarnation, cfg.Out = n.id, n.life, c.out
	cfg.ArrivalMax = time.Duration(n.id%2) * time.Second // some leaders wait for followers that are about to join the ISR
	n.r = New(cfg, st)
	c.learn(n, n.first)
}

// learn applies an image to the node.
func (c *cluster) learn(n *node, image int) {
	if n.r == nil || image < n.first {
		return
	}
	n.seen = image
	x := &c.ctl.images[image]
	led := n.r.Status().Leader
	n.r.Apply(c.now, x.role(n.id, n.epoch), &n.ready)
	if st := n.r.Status(); st.Leader && !led {
		c.elected(n, x.leaderEpoch)
	}
	if _, marked := x.marks[n.id]; !marked && slices.Contains(x.isr, n.id) {
		n.standing, n.harmed = seglog.Intact, n.harmed && n.standing != seglog.Intact
	}
	c.take(n)
}

// elected checks P1 and P4 for a new leader that is still the leader.
func (c *cluster) elected(n *node, epoch int32) {
	if c.ctl.now().leaderEpoch != epoch || c.ctl.unclean {
		return
	}
	start := n.r.LogStart()
	if start < c.deleted {
		c.t.Fatalf("node %d leads with log start %d, a deletion was acked with %d", n.id, start, c.deleted)
	}
	for offset, e := range c.committed {
		if got, ok := n.disk.at(offset); offset >= start && (!ok || got != e) {
			c.t.Fatalf("node %d leads epoch %d without offset %d %v: it has %v %t", n.id, epoch, offset, e, got, ok)
		}
	}
}

// take executes the node's Ready and checks what the replica exposes.
func (c *cluster) take(n *node) {
	n.disk.queue = append(n.disk.queue, n.ready.Ops...)
	for _, p := range n.ready.Proposals {
		c.messages = append(c.messages, message{kind: "proposal", from: n.id, life: n.life, proposal: p})
	}
	if p, ok := n.r.Report(); ok && n.ready.Reports {
		p.BrokerEpoch = n.epoch
		c.messages = append(c.messages, message{kind: "report", from: n.id, to: n.r.role.Leader, position: p})
	}
	st := n.r.Status()
	if st.Offline {
		c.t.Fatalf("node %d is offline: %v", n.id, n.ready.Events)
	}
	settled := len(n.disk.queue) == 0 && !n.r.truncating() // otherwise the disk has operations pending, or the replica does not know yet where a truncation ended
	if st.HighWatermark > st.LEO || st.Durable > st.LEO || settled && (st.LEO > n.disk.end() || st.Durable > n.disk.synced) {
		c.t.Fatalf("node %d: %+v, the disk has %d, synced %d", n.id, st, n.disk.end(), n.disk.synced)
	}
	if !c.ctl.unclean {
		for offset := max(st.LogStart, n.disk.base); offset < st.HighWatermark; offset++ {
			c.shown(n, offset)
		}
	}
	for _, a := range n.ready.Acks {
		c.acked(n, a)
	}
	n.ready.Reset()
}

// shown checks P2: records below a high watermark never change.
func (c *cluster) shown(n *node, offset int64) {
	e, ok := n.disk.at(offset)
	if !ok {
		c.t.Fatalf("node %d: high watermark above offset %d, which the disk does not have", n.id, offset)
	}
	if old, ok := c.committed[offset]; ok && old != e {
		c.t.Fatalf("node %d shows %v at offset %d, which was committed as %v", n.id, e, offset, old)
	}
	c.committed[offset] = e
}

func (c *cluster) acked(n *node, a Ack) {
	w, ok := c.waits[a.Token]
	if !ok {
		c.t.Fatalf("ack %+v: no request is waiting", a)
	}
	delete(c.waits, a.Token)
	switch {
	case a.Code != kafka.ErrNone:
	case w.offset >= 0:
		c.deleted = max(c.deleted, w.offset)
	case w.acks == AcksLeader:
		if e, ok := n.disk.at(a.BaseOffset); !ok || e.value != w.value || n.disk.synced <= a.BaseOffset {
			c.t.Fatalf("acks=1 of %d at %d: on disk is %v, synced %d", w.value, a.BaseOffset, e, n.disk.synced)
		}
	default:
		if e := c.committed[a.BaseOffset]; !c.ctl.unclean && e.value != w.value {
			c.t.Fatalf("acks=all of %d at %d: committed is %v", w.value, a.BaseOffset, e)
		}
	}
}

// produce sends a batch to the node.
func (c *cluster) produce(n *node, acks int8) {
	c.token++
	c.value++
	c.waits[c.token] = pendingRequest{value: c.value, acks: acks, offset: -1}
	records := 1 + c.pick(3, "records")
	b := newBatch(c.value, records)
	n.r.Produce(c.now, Produce{
		Batch: seglog.Batch{LastOffsetDelta: int32(records - 1), ProducerID: -1, BaseSequence: -1, Size: int64(len(b))}, Data: buffer.Own(b),
		Acks: acks, Token: c.token, LeaderEpoch: NoEpoch,
	}, &n.ready)
	c.take(n)
}

// sendFetch sends the node's next fetch.
func (c *cluster) sendFetch(n *node) {
	ask, ok := n.r.NextAsk()
	if !ok {
		return
	}
	c.messages = append(c.messages, message{kind: "fetch", from: n.id, to: ask.Leader, life: n.life, ask: ask, position: Position{
		Broker: n.id, BrokerEpoch: n.epoch, LeaderEpoch: ask.LeaderEpoch, LEO: ask.Offset, LastEpoch: ask.LastEpoch,
		Durable: ask.Durable, DurableEpoch: ask.DurableEpoch, LogStart: ask.LogStart,
	}})
}

// deliver delivers message i. If keep is set, the message also stays in flight.
func (c *cluster) deliver(i int, keep bool) {
	m := c.messages[i]
	if !keep || m.kind == "proposal" || m.kind == "result" { // each is delivered only once
		c.messages = slices.Delete(c.messages, i, i+1)
	}
	if m.kind == "proposal" {
		images := len(c.ctl.images)
		d := c.ctl.alter(m.from, &m.proposal)
		if c.keepSurvivor(images) {
			c.messages = append(c.messages, message{kind: "result", to: m.from, life: m.life, result: d})
		}
		return
	}
	n := c.nodes[m.to]
	if n.r == nil {
		return
	}
	switch m.kind {
	case "fetch":
		c.serve(n, &m)
	case "report":
		n.r.DurableReport(c.now, m.position, &n.ready)
	case "response":
		a := m.response
		a.Batches, a.Data = slices.Clone(m.entries), buffer.Own(slices.Clone(m.data))
		n.r.Fetched(c.now, a, &n.ready)
	case "result":
		if m.life == n.life {
			n.r.ProposalDone(c.now, m.result, &n.ready)
		}
	}
	c.take(n)
}

func (c *cluster) serve(n *node, m *message) {
	f := Fetch{Offset: m.ask.Offset, LastFetchedEpoch: m.ask.LastEpoch, CurrentLeaderEpoch: m.ask.LeaderEpoch, MaxBytes: 1 << 20, AtLeastOne: true}
	a := n.r.FollowerFetch(c.now, m.position, f, &n.ready)
	x := message{kind: "response", from: n.id, to: m.from, response: Answer{
		Ask: m.ask, Code: a.Code, HighWatermark: a.HighWatermark, LogStart: a.LogStart, Diverging: a.Diverging,
	}}
	if a.Available > 0 {
		list, data := n.disk.read(a.Plan, 2)
		x.entries, x.data = list, data.Bytes
	}
	c.messages = append(c.messages, x)
}

// drop loses message i. A leader learns that its proposal got no response.
func (c *cluster) drop(i int, delayed bool) {
	m := c.messages[i]
	if m.kind == "proposal" && delayed { // it may still arrive
		if n := c.nodes[m.from]; n.r != nil && n.life == m.life {
			n.r.ProposalDone(c.now, ProposalResult{Attempt: m.proposal.Attempt, Unanswered: true}, &n.ready)
			c.take(n)
		}
		return
	}
	c.messages = slices.Delete(c.messages, i, i+1)
	n := c.nodes[m.to]
	if m.kind == "proposal" {
		n = c.nodes[m.from]
	}
	if (m.kind == "result" || m.kind == "proposal") && n.r != nil && n.life == m.life {
		attempt := max(m.result.Attempt, m.proposal.Attempt)
		n.r.ProposalDone(c.now, ProposalResult{Attempt: attempt, Unanswered: true}, &n.ready)
		c.take(n)
	}
}

// crash stops the node with a power loss.
func (c *cluster) crash(n *node) {
	hint := int64(c.pick(int(n.r.HighWatermark())+1, "hint"))
	n.r = nil
	n.ready.Reset()
	lost := n.disk.end() - n.disk.synced
	keep := int64(c.pick(int(max(lost, 0))+1, "kept"))
	n.disk.powerLoss(keep, hint)
	n.cut = keep < lost && c.pick(2, "torn") == 1
	if x := c.ctl.now(); c.harm < c.harmMax && (c.ctl.unclean || slices.Contains(slices.Concat(x.isr, x.elr), n.id) && len(x.isr)+len(x.elr) > 1) {
		c.corrupt(n)
	}
}

// corrupt removes synced data from a disk.
func (c *cluster) corrupt(n *node) {
	switch c.pick(4, "harm") {
	case 0:
		c.harm++
		n.harmed = true
		*n.disk = *newMemDisk(c.t, c.appended)
		n.hole, n.cut = true, false
	case 1:
		if len(n.disk.entries) > 0 {
			c.harm++
			n.harmed = true
			n.disk.entries = n.disk.entries[:n.disk.batchStart(n.disk.end()-1)-n.disk.base]
			n.disk.synced = n.disk.end()
			n.cut = true
		}
	}
}

// step performs one random event.
func (c *cluster) step() {
	n := c.nodes[c.pick(3, "node")]
	op := c.pick(32, "op")
	if n.r == nil {
		if op < 8 {
			c.start(n)
		}
		return
	}
	switch {
	case op < 4:
		c.produce(n, []int8{-1, -1, 1}[c.pick(3, "acks")])
	case op < 8:
		if len(n.disk.queue) > 0 {
			n.disk.step()
		}
	case op < 11:
		c.deliverCompletions(n)
	case op < 14:
		n.disk.sync()
	case op < 18:
		c.sendFetch(n)
	case op < 24:
		if len(c.messages) > 0 {
			i := c.pick(len(c.messages), "message")
			c.deliver(i, c.pick(6, "keep") == 0)
		}
	case op == 24:
		if len(c.messages) > 0 {
			c.drop(c.pick(len(c.messages), "message"), c.pick(2, "delayed") == 1)
		}
	case op < 28:
		if last := len(c.ctl.images) - 1; n.seen < last {
			c.learn(n, n.seen+1+c.pick(last-n.seen, "image"))
		}
	case op == 28:
		c.pass(n, []time.Duration{time.Millisecond, time.Second, 6 * time.Second}[c.pick(3, "time")])
	case op == 29:
		c.crash(n)
	case op == 30:
		if c.ctl.now().live[n.id] {
			images := len(c.ctl.images)
			c.ctl.fence(n.id)
			c.keepSurvivor(images)
		} else {
			c.ctl.unfence(n.id)
		}
	case op == 31:
		switch {
		case c.pick(4, "delete") > 0:
			c.token++
			offset := max(0, n.r.HighWatermark()-int64(c.pick(2, "offset")))
			c.waits[c.token] = pendingRequest{offset: offset}
			n.r.DeleteRecords(offset, c.token, &n.ready)
			c.take(n)
		case len(n.disk.queue) > 0 && n.disk.queue[0].Kind == seglog.OpAppend && !n.disk.rejecting:
			n.disk.fail()
		}
	}
}

// keepSurvivor rolls the controller back to the given number of images if its change would leave no
// replica with an intact disk in the ISR or ELR. No guarantee applies in that case.
func (c *cluster) keepSurvivor(images int) bool {
	x := c.ctl.now()
	if c.ctl.unclean || slices.ContainsFunc(slices.Concat(x.isr, x.elr), func(b int32) bool { return !c.nodes[b].harmed }) {
		return true
	}
	c.ctl.images = c.ctl.images[:images]
	return false
}

// deliverCompletions passes the disk's completions to the node's replica.
func (c *cluster) deliverCompletions(n *node) {
	for len(n.disk.completions) > 0 {
		d := n.disk.completions[0]
		n.disk.completions = n.disk.completions[1:]
		led := n.r.Status().Leader
		n.r.Done(c.now, d, &n.ready)
		if n.r.Status().Leader && !led {
			c.elected(n, n.r.role.LeaderEpoch)
		}
		c.take(n)
	}
}

func (c *cluster) pass(n *node, d time.Duration) {
	c.now.Mono = c.now.Mono.Add(d)
	c.now.Wall += d.Milliseconds()
	n.r.Tick(c.now, &n.ready)
	c.take(n)
}

// heal runs the cluster without faults until it is healthy, or fails the test.
func (c *cluster) heal() {
	for range 120 {
		for _, n := range c.nodes {
			if n.r == nil {
				c.start(n)
			}
			if !c.ctl.now().live[n.id] {
				c.ctl.unfence(n.id)
			}
			c.learn(n, len(c.ctl.images)-1)
			c.pass(n, 600*time.Millisecond)
			for len(n.disk.queue) > 0 {
				n.disk.step()
			}
			c.deliverCompletions(n)
			n.disk.sync()
			n.disk.sync()
			c.deliverCompletions(n)
			c.sendFetch(n)
			for len(c.messages) > 0 {
				c.deliver(0, false)
			}
		}
		if c.healthy() {
			return
		}
	}
	text := ""
	for _, n := range c.nodes {
		text += fmt.Sprintf("\nnode %d: %+v\n  isr %+v followers %+v", n.id, n.r.Status(), n.r.isr, n.r.followers)
	}
	c.t.Fatalf("it does not heal: %+v%s", *c.ctl.now(), text)
}

// healthy reports whether there is a leader, all replicas match its log, the ISR is complete and no
// request is waiting.
func (c *cluster) healthy() bool {
	x := c.ctl.now()
	if x.leader < 0 || len(x.isr) < 3 || len(x.elr) > 0 || len(x.marks) > 0 {
		return false
	}
	lead := c.nodes[x.leader].r.Status()
	for _, n := range c.nodes {
		st := n.r.Status()
		if st.HighWatermark != lead.Next || st.LEO != lead.Next || st.LogStart < lead.LogStart || st.Waiting > 0 {
			return false
		}
	}
	return true
}

// TestCluster runs three replicas with lost, duplicated, delayed and reordered messages, crashes
// that lose unsynced data, one disk that loses synced data, fencing, full disks and deletions. It
// checks that committed records survive (P1, P2), that an epoch and an offset identify one batch
// (P3), that the log start offset never decreases (P4), that records acknowledged with acks=1 are
// on the leader's disk (P5), and that the cluster recovers when the faults stop.
func TestCluster(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newCluster(t, 0, false, func(n int, what string) int { return rapid.IntRange(0, n-1).Draw(t, what) })
		for range rapid.IntRange(1, 300).Draw(t, "steps") {
			c.step()
		}
		c.heal()
	})
}

// TestClusterSeeds is like TestCluster but uses seeds to get long runs, which rapid rarely
// generates.
func TestClusterSeeds(t *testing.T) {
	for seed := range uint64(clusterSeeds) {
		if err := runSeed(seed, 0, false); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// TestClusterUnclean adds unclean elections and more data loss on disks. Records may be lost, but
// an epoch and an offset still identify one batch, and every replica eventually catches up.
func TestClusterUnclean(t *testing.T) {
	for seed := range uint64(clusterSeeds) {
		if err := runSeed(seed, 0, true); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

const (
	clusterSeeds = 1500
	clusterSteps = 500
)

// violation is the failure of a seeded run.
type violation struct{ error }

type seedTester struct{}

func (seedTester) Fatalf(format string, args ...any) { panic(violation{fmt.Errorf(format, args...)}) }

// runSeed performs one run with the rules in out disabled.
func runSeed(seed uint64, out guard.Set, unclean bool) (err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case violation:
			err = v.error
		default:
			panic(v)
		}
	}()
	rng := rand.New(rand.NewPCG(seed, 0))
	c := newCluster(seedTester{}, out, unclean, func(n int, _ string) int { return rng.IntN(n) })
	for range clusterSteps {
		c.step()
	}
	c.heal()
	return nil
}

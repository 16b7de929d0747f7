package explore

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// Brokers is the number of brokers. Each has a replica of the only partition.
const Brokers = 3

// name returns the name of broker i: A, B or C.
func name(i int) string { return string(rune('A' + i)) }

// broker models one broker: its process, if it is running, and its disk.
type broker struct {
	up    bool
	epoch int64 // broker epoch of the process
	r     *replica.Replica
	now   clock.Mono
	disk  disk
	hint  int64 // the checkpointed high watermark
	torn  bool  // recovery will find a torn tail to truncate
	clean bool  // the process stopped cleanly
	sound bool  // the disk retained all synced data
	// uncounted is true if, according to its role, no guarantee depends on this replica's data. Its
	// high watermark may then decrease after a lossy election, or when its log restarts at an
	// earlier offset. The field is derived from the state of r.
	uncounted bool
	// asked holds the proposals that have not been sent yet.
	asked []replica.Proposal
	// role is the current role of the process. The state of r includes it too.
	role *replica.Role
	// known is the last role of the process. It is retained only if rule L1Broker is disabled.
	known *replica.Role
	// deleted is the highest log start offset returned to a DeleteRecords request.
	deleted int64
	// silent has a bit for each follower that has sent nothing since the lag limit elapsed.
	silent uint8

	status    replica.Status // status of r
	violation string         // contract violation in this step, if any
	ready     replica.Ready  // empty between steps
}

func (b *broker) clone() *broker {
	c := *b
	c.disk, c.asked, c.ready = b.disk.clone(), slices.Clone(b.asked), replica.Ready{}
	if b.r != nil {
		c.r = b.r.Clone()
	}
	return &c
}

func (b *broker) times() replica.Times { return replica.Times{Wall: 1, Mono: b.now} }

// encode appends all state that affects the broker's behavior to dst.
func (b *broker) encode(dst []byte) []byte {
	dst = append(dst, flag(b.up), flag(b.torn), flag(b.clean), flag(b.sound), byte(len(b.asked)), b.silent)
	dst = binary.AppendVarint(dst, b.epoch)
	dst = binary.AppendVarint(dst, b.hint)
	dst = binary.AppendVarint(dst, b.deleted)
	dst = b.disk.encode(dst)
	for i := range b.asked {
		newest, _ := b.r.Attempt()
		dst = append(appendProposal(dst, &b.asked[i]), byte(newest-b.asked[i].Attempt))
	}
	if b.known != nil {
		dst = appendRole(dst, b.known)
	}
	if b.up {
		dst = b.r.AppendState(dst, b.now)
	}
	return dst
}

func appendProposal(dst []byte, p *replica.Proposal) []byte {
	dst = append(dst, byte(p.LeaderEpoch), byte(p.PartitionEpoch%epochSpan), byte(len(p.ISR)), byte(len(p.Whole)), flag(p.Recovered))
	for _, m := range p.ISR {
		dst = append(dst, byte(m.Broker), byte(m.Epoch))
	}
	for _, id := range p.Whole {
		dst = append(dst, byte(id))
	}
	return dst
}

func appendRole(dst []byte, r *replica.Role) []byte {
	dst = append(dst, byte(r.Leader), byte(r.LeaderEpoch), byte(r.PartitionEpoch%epochSpan), byte(r.MinISR), flag(r.Recovering))
	for _, ids := range [][]int32{r.ISR, r.ELR, r.Doubted, r.Replicas} {
		dst = append(dst, byte(len(ids)))
		for _, id := range ids {
			dst = append(dst, byte(id))
		}
	}
	for _, e := range append([]int64{r.BrokerEpoch}, r.BrokerEpochs...) {
		dst = binary.AppendVarint(dst, e)
	}
	for _, a := range r.Addable {
		dst = append(dst, flag(a))
	}
	return dst
}

// violate records a contract violation, unless one is already recorded.
func (b *broker) violate(format string, args ...any) {
	if b.violation == "" {
		b.violation = fmt.Sprintf(format, args...)
	}
}

// drive delivers an event to the state machine and executes the resulting disk operations until
// both are idle.
func (b *broker) drive(w *World, event func(r *replica.Replica, ready *replica.Ready)) {
	before := b.status
	defer func() {
		switch v := recover().(type) {
		case nil:
		case invariant.Violation:
			b.violate("%v", v)
		default:
			panic(v)
		}
	}()
	event(b.r, &b.ready)
	for rounds := 0; ; rounds++ {
		invariant.Check(rounds < roundsMax, "the state machine does not become idle")
		b.collectOutput(w)
		done := b.disk.execute(w, b.ready.Ops)
		b.ready.Reset()
		for _, d := range done {
			b.r.Done(b.times(), d, &b.ready)
		}
		if len(done) == 0 {
			break
		}
	}
	b.settle(w)
	b.status = b.r.Status()
	// The controller would reject a proposal from an earlier partition epoch, and the leader would
	// ignore the response (rule C2).
	b.asked = slices.DeleteFunc(b.asked, func(p replica.Proposal) bool { return p.PartitionEpoch < b.status.PartitionEpoch })
	if b.status.HighWatermark < before.HighWatermark && !(b.uncounted && (w.loses() || b.status.LogStart < before.LogStart)) {
		b.violate("the high watermark fell from %d to %d", before.HighWatermark, b.status.HighWatermark)
	}
}

// settle makes all followers fetch from the leader once more, at their D. This gives the leader no
// new information. It erases how far beyond D they had fetched, and when, which is irrelevant while
// no follower lags but would distinguish states.
func (b *broker) settle(w *World) {
	if w.Verbose || b.role == nil {
		return
	}
	for _, f := range b.r.Followers() {
		if f.Durable < 0 || f.LEO <= f.Durable && w.Lags > 0 {
			continue
		}
		before, ok := b.disk.at(f.Durable - 1)
		if !ok {
			before.epoch = int8(replica.NoEpoch)
		}
		p := replica.Position{
			Broker: f.Broker, BrokerEpoch: b.role.BrokerEpochs[slices.Index(b.role.Replicas, f.Broker)], LeaderEpoch: b.role.LeaderEpoch,
			Durable: f.Durable, LogStart: f.LogStart,
		}
		b.r.FollowerFetch(b.times(), p, replica.Fetch{Offset: f.Durable, CurrentLeaderEpoch: p.LeaderEpoch, LastFetchedEpoch: int32(before.epoch)}, &b.ready)
	}
	invariant.Check(len(b.ready.Ops)+len(b.ready.Proposals) == 0, "a fetch without new information caused operations or proposals")
}

// roundsMax is the maximum number of exchanges between the state machine and the disk in one step.
const roundsMax = 100

// Request tokens.
const (
	tokenProduce = 1
	tokenDelete  = 2
)

// collectOutput processes the state machine's output other than disk operations, before those are
// executed.
func (b *broker) collectOutput(w *World) {
	b.asked = append(b.asked, b.ready.Proposals...)
	has := b.disk.durable()
	if w.Durability == kafka.DurabilityOS {
		has = b.disk.end()
	}
	for i := range b.ready.Acks {
		switch a := &b.ready.Acks[i]; {
		case a.Code != kafka.ErrNone:
		case a.Token == tokenDelete:
			b.deleted = max(b.deleted, a.LogStart)
		case a.LastOffset >= has:
			b.violate("P5: offset %d is acknowledged, but the disk is durable only below %d", a.LastOffset, has)
		}
	}
	for i := range b.ready.Ops {
		switch op := &b.ready.Ops[i]; op.Kind {
		case seglog.OpTruncate:
			b.checkTruncation(op.Offset)
		case seglog.OpRestartAt:
			b.checkTruncation(b.disk.base)
		}
	}
	for _, e := range b.ready.Events {
		switch e := e.(type) {
		case replica.ReplicaOffline:
			b.violate("the replica stopped: %s", e.Reason)
		case replica.ISRProposed:
			for _, id := range e.Adding {
				if b.silent>>(id-1)&1 != 0 {
					b.violate("L5: %s is added to the ISR, although it has stopped fetching", leaderName(id))
				}
			}
		}
	}
}

// checkTruncation checks the second half of P5: a batch that a leader acknowledged is still present
// when that leader is re-elected, unless another broker led in between. A crash retains synced
// data, so only a truncation can remove the batch. A truncation must therefore come from another
// leader whose epoch is at least that of the batch. The check needs no record of what was
// acknowledged.
func (b *broker) checkTruncation(from int64) {
	m := b.r.Marks()
	for offset := from; offset < b.disk.end(); offset++ {
		e, ok := b.disk.at(offset)
		if ok && (m.Leader < 0 || m.Leader == registered(b.epoch) || m.LeaderEpoch < int32(e.epoch)) {
			b.violate("P5: %s is truncated at offset %d, but no other broker has led since", e, offset)
		}
	}
}

// config returns the configuration of replica i.
func (w *World) config(i int) replica.Config {
	cfg := replica.Config{
		ID: partitionID, Topic: topicName, NodeID: idOf(i), Log: seglog.DefaultConfig(), Durability: w.Durability, MinISR: w.MinISR,
		Out: w.Out,
	}
	cfg.Log.RetentionMs, cfg.Log.RetentionBytes = -1, -1
	if w.Arrivals {
		cfg.ArrivalMax = replica.LagMaxDefault / 10 // any fraction works: either no time passes, or more than the whole lag limit
	}
	return cfg
}

// start creates the replica from the contents of the disk. It returns the evidence that recovery
// found and its classification.
func (b *broker) start(w *World, i int) (seglog.Evidence, seglog.Standing) {
	st := b.disk.state(seglog.Evidence{Clean: b.clean, Cut: b.torn}, b.hint)
	standing := w.classify(st.Evidence)
	if standing == seglog.Damaged && b.disk.recorded != seglog.Damaged && b.sound && w.Durability == kafka.DurabilitySync {
		b.violate("P6: %s is classified as damaged, but its disk has all synced data", name(i))
	}
	b.disk.recorded = max(b.disk.recorded, standing)
	b.disk.synced, b.disk.before, b.disk.cutting, b.disk.startSynced = len(b.disk.log), nil, false, b.disk.start
	b.r, b.up, b.torn, b.clean, b.sound, b.hint = replica.New(w.config(i), st), true, false, false, true, 0
	b.status = b.r.Status()
	return st.Evidence, standing
}

// loses reports whether an election may lose committed records. That is true of an unclean
// election, and of the election of the last known leader with durability os.
func (w *World) loses() bool { return w.Unclean || w.Durability == kafka.DurabilityOS }

// apply applies a role from the metadata. If the role assigns no replica to this broker, apply
// deletes the log. The new state machine starts with an empty log and is idle.
func (b *broker) apply(w *World, i int, role replica.Role) {
	role.Mixed = w.mixedRole(idOf(i))
	b.role = &role
	if role.Leader != idOf(i) {
		b.silent = 0
	}
	if len(role.Replicas) == 0 {
		b.disk, b.asked, b.deleted, b.now, b.torn, b.clean, b.hint = disk{dir: b.disk.dir}, nil, 0, 0, false, true, 0
		b.start(w, i)
		return
	}
	if w.Out.Out(guard.L1Broker) {
		b.known = &role
	}
	b.uncounted = role.Recovering || !slices.Contains(role.ISR, idOf(i)) && !slices.Contains(role.ELR, idOf(i))
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) { r.Apply(b.times(), role, ready) })
	if slices.Contains(role.ISR, idOf(i)) && !slices.Contains(role.Doubted, idOf(i)) {
		b.disk.recorded = seglog.Intact // intact again
	}
}

// restart recovers and registers a broker, applies its first role and unfences it.
func (w *World) restart(c *control, i int, b *broker) *control {
	e, standing := b.start(w, i)
	end := metarecord.End(partitionID, e.LastEpoch, e.End)
	proof := metarecord.Proof{Ends: []metarecord.PartitionEnd{end}}
	switch standing {
	case seglog.Doubtful:
		proof.Doubtful = []metarecord.PartitionEnd{end}
	case seglog.Damaged:
		proof.Damaged = []metarecord.PartitionEnd{metarecord.End(partitionID, -1, -1)}
	}
	if w.Out.Out(guard.L1Broker) && b.known != nil {
		b.epoch = b.known.BrokerEpoch
		b.apply(w, i, *b.known)
		return c
	}
	if w.Mixed {
		c = w.kafkaRegister(c, i, e.Clean, &proof)
	} else {
		c = w.register(c, i, &b.disk, proof)
	}
	b.epoch = c.broker(i).BrokerEpoch
	b.apply(w, i, w.relevantRole(c.role(b.epoch), idOf(i)))
	return w.heartbeat(c, i, false)
}

// crash ends the process. The first keep batches of the log survive.
func (b *broker) crash(w *World, keep int, torn bool) {
	b.halt(w)
	k := &b.disk
	b.torn, b.sound = torn, keep >= k.synced
	k.log, k.synced, k.start = k.log[:keep], keep, min(k.startSynced, k.base+int64(keep))
}

// interruptRecovery runs a recovery that crashes after changing the log and before registering.
func (b *broker) interruptRecovery(w *World, i int) {
	b.start(w, i)
	if w.Out.Out(guard.S5Recorded) {
		b.disk.recorded = seglog.Intact
	}
	b.halt(w)
}

// halt discards the in-memory state of the process.
func (b *broker) halt(w *World) {
	if w.Hints {
		b.hint = b.status.HighWatermark
	}
	b.silent = 0
	b.disk.unwritten = nil
	b.up, b.r, b.role, b.epoch, b.asked, b.deleted, b.now, b.status, b.uncounted = false, nil, nil, 0, nil, 0, 0, replica.Status{}, false
}

// request returns a follower's next fetch request. It omits the high watermark, which leaders
// ignore.
func (b *broker) request(i int) message {
	ask, _ := b.r.NextAsk()
	ask.HighWatermark = 0
	return message{from: i, epoch: b.epoch, ask: ask, position: replica.Position{
		Broker: idOf(i), BrokerEpoch: b.epoch, LeaderEpoch: ask.LeaderEpoch, LEO: ask.Offset, LastEpoch: ask.LastEpoch,
		Durable: ask.Durable, DurableEpoch: ask.DurableEpoch, LogStart: ask.LogStart,
	}}
}

// serve responds to a follower's fetch with at most one batch.
func (b *broker) serve(w *World, p replica.Position, ask replica.Ask) replica.Answer {
	response, _ := b.respond(w, p, ask, (*replica.Replica).FollowerFetch)
	return response
}

// followerQuery is FollowerFetch or FollowerStream.
type followerQuery func(*replica.Replica, replica.Times, replica.Position, replica.Fetch, *replica.Ready) replica.FetchAnswer

// respond builds a response with at most one batch, and reports whether a stream may follow it.
func (b *broker) respond(w *World, p replica.Position, ask replica.Ask, query followerQuery) (response replica.Answer, streams bool) {
	response = replica.Answer{Ask: ask, Diverging: replica.EpochEnd{Epoch: replica.NoEpoch, Offset: -1}}
	fetch := replica.Fetch{Offset: ask.Offset, CurrentLeaderEpoch: ask.LeaderEpoch, LastFetchedEpoch: ask.LastEpoch, MaxBytes: 1, AtLeastOne: true}
	var a replica.FetchAnswer
	b.silent &^= 1 << (p.Broker - 1)
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) { a = query(r, b.times(), p, fetch, ready) })
	response.Code, response.HighWatermark, response.LogStart, response.Diverging = a.Code, a.HighWatermark, a.LogStart, a.Diverging
	if e, ok := b.disk.assigned(a.Plan.From); a.Code == kafka.ErrNone && a.Available > 0 && ok && a.Plan.From < a.Plan.UpTo {
		batch, data := e.batchAt(a.Plan.From)
		response.Batches, response.Data = []seglog.Batch{batch}, data
	}
	return response, a.Streams
}

// takeReport delivers a follower's report of its durable end offset.
func (b *broker) takeReport(w *World, p replica.Position) {
	b.silent &^= 1 << (p.Broker - 1)
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) { r.DurableReport(b.times(), p, ready) })
}

// receive delivers a fetch response to the follower. It copies the data, because a delayed response
// may be delivered in many states. The leader's high watermark is irrelevant once the follower has
// reached it, so receive removes it from the response. If the follower reaches it through this
// response, a second, empty response clears it.
func (b *broker) receive(w *World, a replica.Answer) {
	a.Data = buffer.Own(slices.Clone(a.Data.Bytes))
	before := b.status.HighWatermark
	if a.HighWatermark <= before && !w.Verbose {
		a.HighWatermark = -1
	}
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) {
		r.Fetched(b.times(), a, ready)
		if a.Step.Follows() && ready.Backoff {
			b.violate("F2: a stream continues at offset %d, although the log ends at %d", a.Ask.Offset, r.Next())
		}
	})
	if ask, ok := b.r.NextAsk(); ok && !w.Verbose && b.status.HighWatermark > before && b.status.HighWatermark == a.HighWatermark {
		b.receive(w, replica.Answer{Ask: ask, HighWatermark: a.HighWatermark, LogStart: b.disk.start, Diverging: replica.EpochEnd{Epoch: replica.NoEpoch, Offset: -1}})
	}
}

// proposalDone delivers the result of a proposal to the leader. The result is backdated by the
// retry interval, so a failed proposal is retried immediately and no time passes.
func (b *broker) proposalDone(w *World, result replica.ProposalResult) {
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) {
		at := b.times()
		at.Mono = at.Mono.Add(-replica.ProposalRetry)
		r.ProposalDone(at, result, ready)
		r.Tick(b.times(), ready)
	})
}

// advance advances the broker's clock by d.
func (b *broker) advance(w *World, d time.Duration) {
	b.now = b.now.Add(d)
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) { r.Tick(b.times(), ready) })
}

// lag advances the clock far enough for followers that are behind to exceed the lag limit.
func (b *broker) lag(w *World) {
	b.advance(w, 0)
	for _, f := range b.r.Followers() {
		if f.Durable >= 0 && f.LEO <= f.Durable { // settle fetches for the others
			b.silent |= 1 << (f.Broker - 1)
		}
	}
	b.advance(w, replica.LagMaxDefault+time.Millisecond)
}

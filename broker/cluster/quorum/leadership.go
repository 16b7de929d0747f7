package quorum

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

type record = metarecord.Record

// leadership is the state of one term in which this node is the active controller.
type leadership struct {
	term  uint64
	epoch int32
	// proposals holds the in-flight batches in offset order, without gaps.
	proposals []proposal
	// waiting holds the pending replies, ordered by the offset that they wait for.
	waiting []waiting
	// propagating holds the replies whose records are committed but have not reached all brokers.
	propagating []waiting
	// elections holds the replies that wait for leaders to hand over.
	elections []awaitedElections
	// unconfirmed holds the reads that wait for leadership to be confirmed. See confirm.
	unconfirmed []waiting
	next        int64 // offset of the next record
	survey      survey
	// progressAt is the time of the last commit, or of the oldest proposal if that is later.
	progressAt clock.Mono
}

type proposal struct {
	base  int64
	batch []byte
	// unclean lists the unclean elections to report when the decision that ends with this batch is
	// committed.
	unclean []controller.UncleanElection
}

type waiting struct {
	after int64 // offset that must be committed
	req   kmsg.Request
	resp  kmsg.Response
	reply func(kmsg.Response)
}

// canPropose reports whether there is capacity for another in-flight decision.
func (l *loop) canPropose() bool {
	return l.leadership == nil || len(l.leadership.proposals) < bound.Of("quorum.proposals", proposalsMax, 1, 4) && !l.outrunsSnapshot()
}

// leadershipChanged handles a leadership notification from Raft.
func (l *loop) leadershipChanged(leading bool) {
	if l.leadership != nil {
		l.resign()
	}
	l.electing = leading
	l.maybeActivate()
}

// maybeActivate activates the controller once the image contains every entry that earlier leaders
// left in the Raft log. It acts as a barrier, but queries the store instead of writing an entry.
//
// The controller is activated at most once per term. Entries from an abandoned activation may still
// reach the log, and would be interleaved with later decisions that did not take them into account.
// Instead of activating again, the loop restarts Raft, which gives up the term.
func (l *loop) maybeActivate() {
	if !l.electing || l.stalled && l.inst.Load().voters() > 1 || l.cfg.Store.Log.LastCommand() > l.handled {
		return
	}
	l.electing = false
	img := l.cfg.Holder.Load() // before the term, so that it has no entry of a later term
	term := l.raft().CurrentTerm()
	if state := l.raft().State(); state == raft.Follower || state == raft.Candidate || l.raft().CurrentTerm() != term {
		return // this node was deposed, so the term may be another voter's; Raft reports the next win
	}
	if img.Epoch() > int32(term) {
		return // the broker has fetched from a later leader, which Raft has not heard of yet
	}
	if term == l.activeTerm {
		l.raftStale = true
		return
	}
	l.activeTerm = term
	l.leadership = &leadership{term: term, epoch: int32(term), next: img.Offset() + 1}
	t := l.times()
	records := l.machine.Activate(img, img.Offset()+1, int32(term), t)
	l.cfg.Events.Emit(OfficeWon{Node: l.cfg.Machine.NodeID, Epoch: int32(term), Offset: l.leadership.next})
	l.reportUncleanLeaders(img)
	l.propose(records, metaimage.New(l.cfg.Machine.ClusterID), t.Wall)
	l.handle(request{req: l.Registration(), reply: func(kmsg.Response) {}})
	l.noteElected()
	l.completeParked(func(parkedFetch) bool { return true }) // parked fetches do not know the high watermark yet
}

// Registration returns this controller's registration request. The active controller registers
// itself directly. A standby must send the request.
func (q *Quorum) Registration() *kmsg.ControllerRegistrationRequest {
	req := kmsg.NewPtrControllerRegistrationRequest()
	req.ControllerID, req.IncarnationID = q.cfg.Machine.NodeID, q.cfg.Incarnation
	for _, e := range q.cfg.Endpoints {
		rl := kmsg.NewControllerRegistrationRequestListener()
		rl.Name, rl.Host, rl.Port, rl.SecurityProtocol = e.Name, e.Host, e.Port, e.SecurityProtocol
		req.Listeners = append(req.Listeners, rl)
	}
	for _, f := range controller.RegisteredFeatures() {
		rf := kmsg.NewControllerRegistrationRequestFeature()
		rf.Name, rf.MinSupportedVersion, rf.MaxSupportedVersion = f.Name, f.Min, f.Max
		req.Features = append(req.Features, rf)
	}
	metarecord.SetMetadataDirectory(req, q.cfg.Directory)
	return req
}

// resign ends the leadership and discards the speculative image. Pending requests get
// NOT_CONTROLLER, even if their records are committed later.
func (l *loop) resign() {
	o := l.leadership
	l.leadership = nil
	l.machine.Resign()
	for _, w := range slices.Concat(o.waiting, o.propagating, o.unconfirmed) {
		w.reply(controller.NotController(w.req))
	}
	for _, e := range o.elections {
		e.reply(controller.NotController(e.req))
	}
	mark.Hit("quorum.deposed")
	l.cfg.Events.Emit(OfficeLost{Node: l.cfg.Machine.NodeID, Epoch: o.epoch, Waiting: len(o.waiting)})
}

// handle passes a request to the state machine and queues the reply until the records are
// committed.
func (l *loop) handle(r request) {
	t := l.times()
	beat, isBeat := r.req.(*kmsg.BrokerHeartbeatRequest)
	if isBeat {
		r.reply = l.compareClocks(t, beat, r.reply)
	}
	if l.leadership == nil {
		if isBeat {
			l.machine.Heard(t, l.cfg.Holder.Load(), beat)
		}
		if l.electing && !l.stalled {
			l.early = append(l.early, r) // this node is about to become the active controller
			return
		}
		r.reply(controller.NotController(r.req))
		return
	}
	if reg, is := r.req.(*kmsg.ControllerRegistrationRequest); is && l.voterElsewhere(reg) {
		r.reply(controller.ErrorReply(r.req, kafka.ErrDuplicateBrokerRegistration, "A voter with this id is already running with a different metadata directory."))
		return
	}
	if unreg, is := r.req.(*kmsg.UnregisterControllerRequest); is && l.isVoter(unreg.ControllerID) {
		r.reply(controller.ErrorReply(r.req, kafka.ErrInvalidRequest, "The controller is still a voter. Remove it from the quorum first."))
		return
	}
	if _, is := r.req.(*kmsg.UpdateFeaturesRequest); is {
		voters, err := l.voterIDs()
		if err != nil {
			r.reply(controller.NotController(r.req))
			return
		}
		l.machine.SetVoters(voters)
	}
	before := l.machine.Image()
	d := l.machine.HandleFor(t, r.by, r.req)
	if d.Reply == nil {
		r.reply(controller.ErrorReply(r.req, kafka.ErrUnsupportedVersion, ""))
		return
	}
	if !l.propose(d.Records, before, t.Wall) {
		r.reply(controller.NotController(r.req))
		return
	}
	w := waiting{after: d.After, req: r.req, resp: d.Reply, reply: r.reply}
	pending := controller.PendingElectionsOf(l.machine.Image(), d.Reply)
	switch {
	case len(pending) > 0:
		awaited := awaitedElections{w, pending, t.Mono.Add(electionWaitMax)}
		l.leadership.elections = append(l.leadership.elections, awaited)
	case d.After >= l.feed.next:
		l.leadership.waiting = append(l.leadership.waiting, w)
	case waitsForBrokers(r.req): // it may repeat a change that has not reached all brokers
		l.leadership.propagating = append(l.leadership.propagating, w)
		l.releasePropagated()
	default:
		r.reply(d.Reply)
	}
}

// afterConfirmation calls respond when the leadership is confirmed or has ended. A standby has nothing
// to confirm. A single voter needs no confirmation, because no other node can lead.
func (l *loop) afterConfirmation(req kmsg.Request, respond func()) {
	if l.leadership == nil || l.inst.Load().voters() <= 1 {
		respond()
		return
	}
	l.leadership.unconfirmed = append(l.leadership.unconfirmed, waiting{req: req, reply: func(kmsg.Response) { respond() }})
}

// confirm commits a no-op record and then completes the unconfirmed reads. A controller can lose
// leadership without noticing, for example during a process pause. In that case nothing that it
// proposes is committed.
func (l *loop) confirm() {
	if l.leadership == nil || len(l.leadership.unconfirmed) == 0 || !l.canPropose() || l.stop != nil {
		return
	}
	before := l.machine.Image()
	d := l.machine.Confirm()
	for _, w := range l.leadership.unconfirmed {
		w.after = d.After
		l.leadership.waiting = append(l.leadership.waiting, w)
	}
	l.leadership.unconfirmed = nil
	l.propose(d.Records, before, l.cfg.Clock.Wall())
}

// propose proposes the records of a decision, encoded for the metadata.version of the image that it
// was based on. It returns false if the attempt ended the leadership.
func (l *loop) propose(records []record, before *metaimage.Image, wall int64) bool {
	if len(records) == 0 {
		return true
	}
	level := before.MetadataVersion()
	unclean := controller.UncleanElections(before, records)
	for len(records) > 0 {
		n := batchLen(records)
		if !l.proposeBatch(records[:n], level, wall) {
			return false
		}
		records = records[n:]
	}
	l.leadership.proposals[len(l.leadership.proposals)-1].unclean = unclean
	return true
}

// raiseLevel raises the cluster level of an outdated cluster once all nodes are upgraded.
func (l *loop) raiseLevel(wall int64) {
	before := l.machine.Image()
	if l.leadership == nil || !before.Outdated() {
		return
	}
	if voters, err := l.voterIDs(); err == nil {
		l.propose(l.machine.RaiseLevel(voters), before, wall)
	}
}

// voterIDs returns the node IDs of the current voters.
func (l *loop) voterIDs() (voters []int32, err error) {
	servers, err := l.inst.Load().servers()
	for _, s := range servers {
		if node, _, err := raftmeta.ParseServerID(s.ID); err == nil && s.Suffrage == raft.Voter {
			voters = append(voters, node)
		}
	}
	return voters, err
}

// isVoter reports whether a node is a voter, or may be one because the voters are unknown.
func (l *loop) isVoter(node int32) bool {
	voters, err := l.voterIDs()
	return err != nil || slices.Contains(voters, node)
}

// batchLen returns the number of records for the next batch. That is all of them, unless they form
// a metadata transaction that is too large for one batch.
func batchLen(records []record) int {
	size := 0
	for i, r := range records {
		if size += metarecord.SizeOf(r); i > 0 && (size > metarecord.BatchBytesMax || i >= bound.Of("quorum.batch-records", metarecord.BatchRecordsMax, 1, 6)) {
			return i
		}
	}
	return len(records)
}

func (l *loop) proposeBatch(records []record, level int16, wall int64) bool {
	o := l.leadership
	batch, err := metarecord.EncodeBatch(metarecord.Batch{
		BaseOffset: o.next, Epoch: o.epoch, Timestamp: wall, Records: records,
	}, level)
	if err != nil {
		l.cfg.OnFailure(fmt.Errorf("encode metadata records at offset %d: %w", o.next, err))
		l.resign()
		return false
	}
	if len(o.proposals) == 0 {
		o.progressAt = l.cfg.Clock.Mono()
	}
	o.proposals = append(o.proposals, proposal{base: o.next, batch: batch})
	// The future adds no information. The FSM reports the commit, or leadership is lost.
	_ = l.raft().Apply(append(raftmeta.AppendEntry(make([]byte, 0, len(batch)+32), o.term, o.next), batch...), 0)
	o.next += int64(len(records))
	return true
}

// committed processes entries that are committed and in the published image.
func (l *loop) committed(a applied) {
	l.handled = max(l.handled, a.handled)
	l.noteReplay()
	for _, e := range a.entries {
		invariant.Check(e.BaseOffset == l.feed.next, "committed entry has offset %d, expected %d", e.BaseOffset, l.feed.next)
		l.feed.append(e)
		if l.leadership != nil && !l.popProposal(e) {
			// The entry is from another leader, or this node proposed it outside the current
			// activation. The speculative image is invalid, so activate again.
			l.resign()
			l.electing = true
		}
	}
	l.release()
	l.wakeFetches()
	l.maybeActivate()
}

// popProposal removes the committed entry from the in-flight proposals. It returns false if the
// entry is not the oldest proposal.
func (l *loop) popProposal(e raftmeta.Applied) bool {
	o := l.leadership
	if len(o.proposals) == 0 || o.proposals[0].base != e.BaseOffset || !bytes.Equal(o.proposals[0].batch, e.Batch) {
		return false
	}
	for _, u := range o.proposals[0].unclean {
		l.unclean.Add(1)
		l.cfg.Events.Emit(LeaderElectedUnclean(u))
	}
	l.noteCommit()
	o.proposals[0] = proposal{}
	o.proposals = o.proposals[1:]
	return true
}

// renewWaitingSessions renews the sessions of brokers whose heartbeats wait for a commit, so that a
// slow sync of the metadata log does not fence them. It runs at the start of an iteration, because
// that iteration may send the responses.
func (l *loop) renewWaitingSessions() {
	if l.leadership == nil {
		return
	}
	for _, w := range l.leadership.waiting {
		if beat, ok := w.req.(*kmsg.BrokerHeartbeatRequest); ok {
			l.machine.Waits(l.times(), beat.BrokerID, beat.BrokerEpoch)
			l.noteContact(beat)
		}
	}
}

// release sends the replies whose records are committed.
func (l *loop) release() {
	if l.leadership == nil {
		return
	}
	o, n := l.leadership, 0
	for n < len(o.waiting) && o.waiting[n].after < l.feed.next {
		if waitsForBrokers(o.waiting[n].req) {
			o.propagating = append(o.propagating, o.waiting[n])
		} else {
			o.waiting[n].reply(o.waiting[n].resp)
		}
		n++
	}
	clear(o.waiting[:n])
	o.waiting = o.waiting[n:]
	l.releasePropagated()
}

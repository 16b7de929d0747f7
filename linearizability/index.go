package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/linearizability/history"
)

// never is a time later than all other times.
const never = int64(1)<<62 - 1

// lateMax is the time after which a request without a response has no effect, and after which an
// acknowledged setting applies on all brokers.
const lateMax = int64(20 * time.Second)

// index organizes a history for the checkers. It is immutable after construction.
type index struct {
	h       *history.History
	topics  map[string]*history.Topic
	parts   []*partition // sorted by topic ID and partition number
	byKey   map[history.TopicPartition]*partition
	appends map[uint64]*appended // by value
	ops     []*history.Op        // sorted by invocation time, then ID
	events  []*history.Event     // sorted by time
	alters  []*history.Op        // config changes that may have taken effect, by invocation time

	transactional bool            // the history contains transactions
	mayCommit     map[string]bool // transactions that may have committed; true if the commit was acknowledged
	nodes         int             // number of nodes to which clients are known to have sent requests
}

// partition holds the operations on one partition. Each list is sorted by invocation time.
type partition struct {
	key       history.TopicPartition
	topic     *history.Topic
	produces  []*history.Op
	reads     []*history.Op // successful fetches and polls
	scans     []*history.Op
	lists     []*history.Op // successful only
	epochEnds []*history.Op // successful only
	deletes   []*history.Op // with any outcome
	appends   []*appended   // sorted by first invocation
	deletedAt int64         // earliest time at which the topic may have been deleted, or never
	policies  []*history.Op // the changes of cleanup.policy
	final     finalLog
	// bySequence holds the records that may have been appended with each sequence number.
	bySequence map[sequenced][]*appended
	tree       *appendTree // nil if the history has no EventLog
	ends       logEnds     // nil if there is a tree, or if the clients' appends set no bound
}

// appended is a record that clients tried to append, in one or more attempts.
type appended struct {
	part     *partition
	sent     *history.Record
	first    *history.Op // the attempt invoked first
	ack      *history.Op // the attempt acknowledged first, nil if none
	acks     int16       // acks setting of ack
	offset   int64       // the acknowledged offset, or Unknown
	attempts int         // number of attempts that may have appended it
	repeats  bool        // it may appear in the log more than once
	position int         // index in its batch
	visible  bool        // a read_committed read returned it, which proves a commit whose response was lost
	reopened bool        // a fault may have removed the marker of its transaction, which an operator can then abort
}

// returned returns the time of the first acknowledgement, or never.
func (a *appended) returned() int64 {
	if a.ack == nil {
		return never
	}
	return a.ack.Return
}

// String returns the partition's name for use in messages.
func (p *partition) String() string { return fmt.Sprintf("%s/%d", p.topic.Name, p.key.Partition) }

func newIndex(h *history.History) (*index, error) {
	x := &index{
		h:       h,
		topics:  make(map[string]*history.Topic, len(h.Topics)),
		byKey:   map[history.TopicPartition]*partition{},
		appends: make(map[uint64]*appended, len(h.Ops)), mayCommit: map[string]bool{},
	}
	for i := range h.Topics {
		x.topics[h.Topics[i].ID] = &h.Topics[i]
	}
	for i := range h.Ops {
		x.ops = append(x.ops, &h.Ops[i])
	}
	slices.SortFunc(x.ops, func(a, b *history.Op) int {
		return cmp.Or(cmp.Compare(a.Invoke, b.Invoke), cmp.Compare(a.ID, b.ID))
	})
	for i := range h.Events {
		x.events = append(x.events, &h.Events[i])
	}
	slices.SortStableFunc(x.events, func(a, b *history.Event) int { return cmp.Compare(a.At, b.At) })
	for _, op := range x.ops {
		if err := x.add(op); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(x.parts, func(a, b *partition) int {
		return cmp.Or(cmp.Compare(a.key.Topic, b.key.Topic), cmp.Compare(a.key.Partition, b.key.Partition))
	})
	for _, p := range x.parts {
		p.deletedAt = never
	}
	x.nodes = x.countNodes()
	for _, op := range x.ops {
		x.transactional = x.transactional || op.Txn != nil || op.Produce != nil && op.Produce.Txn != ""
		if op.Kind == history.KindEndTxn && op.Txn.Commit && op.Outcome != history.OutcomeFailed {
			x.mayCommit[op.Txn.Txn] = x.mayCommit[op.Txn.Txn] || op.OK()
		}
		if op.Kind == history.KindAlterConfig && op.Outcome != history.OutcomeFailed {
			x.alters = append(x.alters, op)
		}
		if op.Kind == history.KindDeleteTopic && op.Outcome != history.OutcomeFailed {
			for _, p := range x.parts {
				if p.key.Topic == op.Topic {
					p.deletedAt = min(p.deletedAt, op.Invoke)
				}
			}
		}
	}
	for _, event := range x.events {
		p := x.byKey[history.TopicPartition{Topic: event.Topic, Partition: event.Partition}]
		if event.Kind == history.EventLog && p != nil {
			p.tree = newAppendTree(event.Log, p.topic.OverheadBytes)
		}
	}
	for _, p := range x.parts {
		p.final = newFinalLog(p)
		p.ends = x.logEnds(p)
		p.policies = x.settings(p, "cleanup.policy")
		x.markVisible(p)
		x.markReopened(p)
	}
	return x, nil
}

// markVisible marks the records of a partition that read_committed reads have returned.
func (x *index) markVisible(p *partition) {
	for _, op := range p.reads {
		for _, record := range op.Read.Records {
			if a := x.appends[record.Value]; a != nil && op.Read.Committed {
				a.visible = true
			}
		}
	}
}

// markReopened marks the records of a partition whose transactions may have lost their markers.
func (x *index) markReopened(p *partition) {
	if p.tree == nil || !x.excused(p, p.committed(), 0, x.h.End) {
		return
	}
	for _, s := range x.locatedRecords(p) {
		s.a.reopened = s.a.first.Produce.Txn != "" && p.tree.forksWhileOpen(s.offset) && x.excused(p, p.committed(), s.a.first.Invoke, x.h.End)
	}
}

// settings returns the changes to a topic config that may have taken effect.
func (x *index) settings(p *partition, name string) (ops []*history.Op) {
	resource := "topic/" + p.key.Topic
	for _, op := range x.alters {
		if op.Config.Name == name && op.Config.Resource == resource {
			ops = append(ops, op)
		}
	}
	return ops
}

func (x *index) countNodes() int {
	nodes := map[int32]bool{}
	for _, op := range x.ops {
		nodes[op.Node] = true
	}
	delete(nodes, history.Unknown)
	return len(nodes)
}

// add adds an operation to the lists of its partition.
func (x *index) add(op *history.Op) error {
	topic := x.topics[op.Topic]
	if topic == nil {
		return nil
	}
	key := history.TopicPartition{Topic: op.Topic, Partition: op.Partition}
	p := x.byKey[key]
	if p == nil {
		p = &partition{key: key, topic: topic, bySequence: map[sequenced][]*appended{}}
		x.byKey[key] = p
		x.parts = append(x.parts, p)
	}
	switch op.Kind {
	case history.KindProduce:
		p.produces = append(p.produces, op)
		return x.addAppends(p, op)
	case history.KindFetch, history.KindPoll:
		if op.OK() {
			p.reads = append(p.reads, op)
		}
	case history.KindScan:
		if op.OK() {
			p.scans = append(p.scans, op)
		}
	case history.KindListOffsets:
		if op.OK() {
			p.lists = append(p.lists, op)
		}
	case history.KindEpochEnd:
		if op.OK() {
			p.epochEnds = append(p.epochEnds, op)
		}
	case history.KindDeleteRecords:
		p.deletes = append(p.deletes, op)
	}
	return nil
}

func (x *index) addAppends(p *partition, op *history.Op) error {
	for i := range op.Produce.Records {
		sent := &op.Produce.Records[i]
		a := x.appends[sent.Value]
		if a == nil {
			a = &appended{part: p, sent: sent, first: op, offset: history.Unknown, position: i}
			x.appends[sent.Value] = a
			p.appends = append(p.appends, a)
		} else if a.part != p {
			return fmt.Errorf("value %x identifies two records, in operations %d and %d", sent.Value, a.first.ID, op.ID)
		} else if a.first == op {
			return fmt.Errorf("value %x identifies two records in operation %d", sent.Value, op.ID)
		}
		if op.Outcome != history.OutcomeFailed {
			a.attempts++
		}
		if op.Outcome != history.OutcomeFailed && op.Produce.BaseSequence >= 0 {
			key := sequenced{producerEpoch{op.Produce.ProducerID, op.Produce.ProducerEpoch}, wrap(op.Produce.BaseSequence, i)}
			p.bySequence[key] = append(p.bySequence[key], a)
		}
		a.repeats = a.repeats || op.Produce.Repeats || (a.attempts > 1 && !sameSequence(a.first.Produce, op.Produce))
		if op.OK() && op.Produce.Acks != 0 && (a.ack == nil || op.Return < a.ack.Return) {
			a.ack, a.acks = op, op.Produce.Acks
			a.offset = ackedOffset(op, i)
		}
	}
	return nil
}

// sameSequence reports whether a broker can recognize two attempts as the same batch.
func sameSequence(a, b *history.Produce) bool {
	return a.ProducerID >= 0 && a.ProducerID == b.ProducerID && a.ProducerEpoch == b.ProducerEpoch && a.BaseSequence == b.BaseSequence
}

// ackedOffset returns the offset that a produce response assigned to record i of its batch.
func ackedOffset(op *history.Op, i int) int64 {
	switch {
	case op.Produce.BaseOffset >= 0:
		return op.Produce.BaseOffset + int64(i)
	case op.Produce.Records[i].Offset >= 0:
		return op.Produce.Records[i].Offset
	}
	return history.Unknown
}

// excused reports whether a fault that voids the guarantee e affected the partition between two
// times.
func (x *index) excused(p *partition, e Expectation, from, to int64) bool {
	if !e.Kept || p.unobserved(to) {
		return true
	}
	for n, event := range x.events {
		since := from
		if event.Kind == history.EventDamage && event.Topic != "" {
			since = 0 // records written after the corruption may also be lost when it is detected
		}
		if event.At > to || !affects(event, p) || !slices.Contains(e.LostBy, event.Kind) {
			continue
		}
		if (x.mayExcuse(event) || x.emptiesLeaderCache(p, e, event)) && (event.At >= since || x.effectiveUntil(p, n) >= since) {
			return true
		}
	}
	return false
}

// unobserved reports whether the history may lack the faults of a partition by the given time. A history
// without an EventLog need not follow a topic after the first request to delete it.
func (p *partition) unobserved(by int64) bool { return p.tree == nil && p.deletedAt <= by }

// emptiesLeaderCache reports whether an event is a power loss of the leader, and the guarantee depends
// on the leader alone. The same node may be elected again, so no change of leader shows the loss.
func (x *index) emptiesLeaderCache(p *partition, e Expectation, event *history.Event) bool {
	return event.Kind == history.EventPowerLoss && slices.Contains(e.LostBy, history.EventLeader) && !x.staleLeader(p, event.Node, event.At)
}

// effectiveUntil returns the time until which event n has an effect. That is the event's own time,
// except for an unclean election. The replaced leader may continue for a while, and the records
// that it acknowledges during that time are also lost.
func (x *index) effectiveUntil(p *partition, n int) int64 {
	if x.events[n].Kind != history.EventUnclean {
		return x.events[n].At
	}
	replaced := int32(history.Unknown)
	for _, event := range x.events[:n] {
		if event.Kind == history.EventLeader && event.Name != history.StaleLeader && affects(event, p) {
			replaced = event.Node
		}
	}
	for _, event := range x.events[n:] {
		first := replaced == history.Unknown && event.Name == history.StaleLeader // the history omits a topic's first election
		if event.Kind == history.EventLeader && (event.Node == replaced || first) && affects(event, p) {
			return event.At // it learned of the election or became the leader again
		}
	}
	until := x.events[n].At
	for _, op := range p.produces { // a replica that is removed reports no end of its leadership
		if op.OK() && op.Return > until && op.Produce.Acks != 0 && op.Node == replaced && replaced != history.Unknown && x.staleLeader(p, replaced, op.Return) {
			until = op.Return
		}
	}
	return until
}

// staleLeader reports whether a node that responded as a partition's leader at the given time had
// already been replaced. Its view of the log may be outdated, and records that only it acknowledged
// may be lost.
func (x *index) staleLeader(p *partition, node int32, at int64) bool {
	newest := node
	for _, event := range x.events {
		if event.At > at {
			break
		}
		if event.Kind == history.EventLeader && event.Name != history.StaleLeader && affects(event, p) {
			newest = event.Node
		}
	}
	return newest != node
}

// ackedByStaleLeader reports whether an append was acknowledged with acks 1 by a leader that had
// already been replaced. Such a record is in a log that will be discarded.
func (x *index) ackedByStaleLeader(p *partition, op *history.Op) bool {
	return op.Produce.Acks == 1 && x.staleLeader(p, op.Node, op.Return)
}

// mayExcuse reports whether an event may excuse a loss. If the history records elections, then the
// unclean election after a power loss excuses the loss, and the power loss itself does not.
func (x *index) mayExcuse(event *history.Event) bool {
	if event.Kind == history.EventDamage && event.Name == history.SparedCopies {
		return false
	}
	return event.Kind != history.EventPowerLoss || !x.h.Header.Elections
}

// during reports whether an event of the given kind affected a partition between two times.
func (x *index) during(kind history.EventKind, part history.TopicPartition, from, to int64) bool {
	for _, event := range x.events {
		if event.At > to {
			return false
		}
		if event.Kind == kind && event.At >= from && event.Topic == part.Topic && event.Partition == part.Partition {
			return true
		}
	}
	return false
}

// unrepaired reports whether a replica of a partition may have had corrupt data between two times.
func (x *index) unrepaired(part history.TopicPartition, from, to int64) (corrupt bool) {
	for _, event := range x.events {
		switch {
		case event.At > to:
			return corrupt
		case event.Topic != part.Topic || event.Partition != part.Partition:
		case event.Kind == history.EventDamage:
			corrupt = true
		case event.Kind == history.EventRepaired && event.At < from:
			corrupt = false
		}
	}
	return corrupt
}

// maybeCorrupt reports whether a read may have returned a corrupt offset or leader epoch, which no checksum
// covers. A flipped read counts from then on, because a follower may have stored its result.
func (x *index) maybeCorrupt(part history.TopicPartition, op *history.Op) bool {
	return x.during(history.EventFlip, part, 0, op.Return) || x.unrepaired(part, op.Invoke, op.Return)
}

// droppedByRepair reports whether a repair may have replaced a deleted record with an empty batch before a read.
func (x *index) droppedByRepair(p *partition, offset int64, op *history.Op) bool {
	return offset < p.final.start && (x.during(history.EventDamage, p.key, 0, op.Return) || x.maybeCorrupt(p.key, op))
}

// affects reports whether an event applies to p, either specifically or because it applies to all
// partitions.
func affects(event *history.Event, p *partition) bool {
	return event.Topic == "" || (event.Topic == p.key.Topic && event.Partition == p.key.Partition)
}

// committed returns the guarantee for records below the high watermark.
func (p *partition) committed() Expectation { return Expect(p.topic.Durability, -1) }

// sweep walks through ops in real-time order. It calls begin for each operation, after calling done
// for every operation that returned before that operation was invoked. done is called once for each
// operation that returned.
func sweep(ops []*history.Op, done, begin func(*history.Op)) {
	byReturn := make([]*history.Op, 0, len(ops))
	for _, op := range ops {
		if op.Return != history.Never {
			byReturn = append(byReturn, op)
		}
	}
	slices.SortFunc(byReturn, func(a, b *history.Op) int {
		return cmp.Or(cmp.Compare(a.Return, b.Return), cmp.Compare(a.ID, b.ID))
	})
	next := 0
	for _, op := range ops { // sorted by invocation time
		for next < len(byReturn) && byReturn[next].Return < op.Invoke {
			done(byReturn[next])
			next++
		}
		begin(op)
	}
}

// sortOps sorts operations by invocation time.
func sortOps(ops []*history.Op) {
	slices.SortFunc(ops, func(a, b *history.Op) int {
		return cmp.Or(cmp.Compare(a.Invoke, b.Invoke), cmp.Compare(a.ID, b.ID))
	})
}

func sortInts(s []int64) { slices.Sort(s) }

// searchInts returns the index of the first element that is at least v.
func searchInts(s []int64, v int64) int {
	i, _ := slices.BinarySearch(s, v)
	return i
}

package cuts

import "fmt"

// The bugs of the Hold model.
const (
	NoHold               Bug = "leaders note their ends without a hold"
	HoldOnlyWatermark    Bug = "a hold delays the high watermark, but not acks=1"
	CountExpiredHold     Bug = "a cut counts although a hold ended early"
	IgnoreElections      Bug = "the noted leader epochs are not compared with the metadata"
	MetadataBeforeHold   Bug = "the metadata is read before all brokers hold"
	MetadataAfterRelease Bug = "the metadata is read after the release"
	ReadAnyEpoch         Bug = "a tail is uploaded without comparing its leader epochs"
)

// writes is the length of the client's chain of writes.
const writes = 3

// target is the destination of a write.
type target uint8

const (
	toP target = iota
	toQ
	toMetadata
	targets
)

// The brokers. A leads partition P and B leads Q. C follows P and may be elected. C takes no part
// in the cut, like a broker that the coordinator considers fenced.
const (
	brokerA = iota
	brokerB
	brokerC
)

// record is a write in a log.
type record struct{ write, epoch uint8 }

// replica is a log. Offsets from written to assigned wait for the disk.
type replica struct {
	log               [writes]record
	written, assigned uint8
	leads             bool
	epoch             uint8
}

func (r *replica) find(write, below uint8) bool {
	for _, x := range r.log[:below] {
		if x.write == write {
			return true
		}
	}
	return false
}

// phase is a broker's progress through a cut.
type phase uint8

const (
	notAsked phase = iota
	holding
	expired
	released
	uploaded
)

// holdState is a state of the Hold model. One client performs a chain of writes, each after the
// acknowledgement of the previous one. A transaction, or an output followed by the commit of its
// input offset, is such a chain.
type holdState struct {
	bug     Bug
	chain   [writes]target
	acksOne bool

	sent, acked uint8
	replicas    [3]replica
	elected     bool
	metadata    uint8 // the set of writes in the metadata

	phases       [2]phase
	notes        [2]replica
	read         bool  // the metadata was read
	cut          uint8 // the set of writes in the cut
	ackedAtBegin uint8
	sentAtEnd    uint8 // at the last release
}

// Hold explores one cut under every chain of three writes to two partitions and the metadata, with
// acks=1 and acks=all, an election, and holds that expire at any time.
func Hold(bug Bug) Result {
	var initial []holdState
	for n := range targets * targets * targets {
		for _, acksOne := range []bool{false, true} {
			s := holdState{bug: bug, chain: [writes]target{n % targets, n / targets % targets, n / targets / targets}, acksOne: acksOne}
			s.replicas[brokerA].leads, s.replicas[brokerB].leads = true, true
			initial = append(initial, s)
		}
	}
	return search(initial...)
}

func (s holdState) steps(next func(string, holdState)) {
	s.clientSteps(next)
	s.replicationSteps(next)
	s.coordinatorSteps(next)
}

func (s holdState) holds(broker int) bool {
	return broker != brokerC && s.phases[broker] == holding && s.bug != NoHold
}

func (s holdState) clientSteps(next func(string, holdState)) {
	if s.acked == writes {
		return
	}
	write := s.acked
	if s.chain[write] == toMetadata {
		s.sent, s.acked, s.metadata = write+1, write+1, s.metadata|1<<write
		next("the client changes the metadata", s)
		return
	}
	for b, r := range s.replicas {
		if !r.leads || (b == brokerB) != (s.chain[write] == toQ) {
			continue
		}
		n := s
		switch committed := b != brokerA || s.replicas[brokerC].find(write, s.replicas[brokerC].written); {
		case s.sent == write:
			n.replicas[b].log[r.assigned] = record{write, r.epoch}
			n.replicas[b].assigned++
			n.sent++
			next("the client writes to "+name(b), n)
		case !r.find(write, r.written):
		case s.acksOne, committed && (!s.holds(b) || s.notes[b].find(write, s.notes[b].written)):
			n.acked++
			next(name(b)+" acknowledges", n)
		}
	}
}

func name(broker int) string { return "ABC"[broker : broker+1] }

func (s holdState) replicationSteps(next func(string, holdState)) {
	for b, r := range s.replicas {
		if n := s; r.written < r.assigned && (!s.holds(b) || s.bug == HoldOnlyWatermark) {
			n.replicas[b].written++
			next(name(b)+" completes an append", n)
		}
	}
	a, c := s.replicas[brokerA], s.replicas[brokerC]
	if n := s; !c.leads && c.written < a.written {
		n.replicas[brokerC].log[c.written] = a.log[c.written]
		n.replicas[brokerC].written, n.replicas[brokerC].assigned = c.written+1, c.written+1
		next("C fetches", n)
	}
	n := s
	if n.elected = true; !s.elected {
		next("the controller elects C", n)
		return
	}
	if !c.leads {
		n.replicas[brokerC].leads, n.replicas[brokerC].epoch = true, 1
		next("C starts to lead", n)
		return
	}
	n.replicas[brokerA] = replica{log: c.log, written: c.written, assigned: c.written, epoch: 1}
	next("A follows C", n)
}

func (s holdState) coordinatorSteps(next func(string, holdState)) {
	first, last := min(s.phases[0], s.phases[1]), max(s.phases[0], s.phases[1])
	mayRead := first > notAsked && last < released
	switch s.bug {
	case MetadataBeforeHold:
		mayRead = last == notAsked
	case MetadataAfterRelease:
		mayRead = first >= released
	}
	if n := s; mayRead && !s.read && (!s.elected || s.bug == IgnoreElections) {
		n.read, n.cut = true, s.cut|s.metadata
		next("the coordinator commits its record and reads the metadata", n)
	}
	for b, p := range s.phases {
		n, r := s, s.replicas[b]
		switch {
		case p == notAsked && r.leads:
			if last == notAsked {
				n.ackedAtBegin = s.acked
			}
			n.phases[b], n.notes[b] = holding, r
			next(name(b)+" notes its end and holds", n)
		case p == holding || p == expired && s.bug == CountExpiredHold:
			n.phases[b] = expired
			next("the hold of "+name(b)+" expires", n)
			if first > notAsked && (s.read || s.bug == MetadataAfterRelease) {
				n.phases[b], n.sentAtEnd = released, s.sent
				next(name(b)+" is released", n)
			}
		case p == released && n.upload(b):
			next(name(b)+" uploads", n)
		}
	}
}

// upload adds a broker's log to the cut. It returns false if the log no longer matches its note.
func (s *holdState) upload(broker int) bool {
	r, note := &s.replicas[broker], &s.notes[broker]
	for i := range note.written {
		if i >= r.written || r.log[i].epoch != note.log[i].epoch && s.bug != ReadAnyEpoch {
			return false
		}
		s.cut |= 1 << r.log[i].write
	}
	s.phases[broker] = uploaded
	return true
}

// lost reports whether the cluster itself lost a write, which acks=1 allows after an election.
func (s holdState) lost(write uint8) bool {
	c := &s.replicas[brokerC]
	return s.acksOne && s.elected && s.chain[write] == toP && !c.find(write, c.assigned)
}

func (s holdState) check() (bool, string) {
	if !s.read || s.phases != [2]phase{uploaded, uploaded} {
		return false, ""
	}
	for write := range uint8(writes) {
		switch has := s.cut&(1<<write) != 0; {
		case has && write >= s.sentAtEnd:
			return true, fmt.Sprintf("the cut has write %d, which was sent after the release", write)
		case has || s.lost(write):
		case write < s.ackedAtBegin:
			return true, fmt.Sprintf("the cut omits write %d, which was acknowledged before the cut began", write)
		case s.cut>>write != 0:
			return true, fmt.Sprintf("the cut omits write %d, but has a write that depends on it", write)
		}
	}
	return true, ""
}

package quorum

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

const (
	// surveyWait is the longest that fencing waits for the other voters. The brokers may really be dead.
	surveyWait = 100 * time.Millisecond
	// resurveyMin and resurveyLimit bound the interval of the surveys while a fenced broker stays silent.
	resurveyMin   = time.Second
	resurveyLimit = 8 * time.Second
)

// surveyState is the progress of the last survey.
type surveyState int8

const (
	surveyIdle surveyState = iota
	// surveyDelaysFencing lasts until a majority has answered, or for surveyWait.
	surveyDelaysFencing
)

// survey is the active controller's inquiry whether another voter hears brokers that it has lost (rule C6).
type survey struct {
	state   surveyState
	round   int
	until   clock.Mono // when fencing resumes
	missing int        // answers until a majority is complete
	// needed is the number of answers until the other voters are a majority by themselves.
	needed int

	lost     []int32 // the silent brokers at the last survey
	interval time.Duration
	next     clock.Mono
	// favored is the last round in which a voter heard more, or 0.
	favored int
}

// surveyAnswer is a voter's response.
type surveyAnswer struct {
	term      uint64
	round     int
	expiring  []int32 // the brokers whose fencing the survey has delayed, if any
	voter     raftmeta.Peer
	testimony peerhealth.Testimony
}

func (surveyAnswer) isMessage() {}

// noteContact records that a registered broker reaches this voter.
func (l *loop) noteContact(req kmsg.Request) {
	var broker int32
	switch req := req.(type) {
	case *kmsg.BrokerHeartbeatRequest:
		broker = req.BrokerID
	case *kmsg.BrokerRegistrationRequest:
		broker = req.BrokerID
	case *kmsg.FetchRequest:
		broker = req.ReplicaState.ID
	default:
		return
	}
	switch {
	case l.cfg.Holder.Load().Broker(broker) == nil:
	case kmsg.Key(req.Key()) == kmsg.BrokerHeartbeat:
		l.contacts.NoteHeartbeat(l.cfg.Clock.Mono(), broker)
	default:
		l.contacts.Note(l.cfg.Clock.Mono(), broker)
	}
}

// testimony returns this voter's contacts with registered brokers.
func (l *loop) testimony(now clock.Mono) peerhealth.Testimony {
	img := l.cfg.Holder.Load()
	return l.contacts.Testimony(now, func(broker int32) bool { return img.Broker(broker) != nil })
}

// answerSurvey tells the active controller which brokers this voter hears. A voter that cannot take over
// names none.
func (l *loop) answerSurvey(r request) {
	l.noteVoterReport(&r.req.(*kmsg.BrokerHeartbeatRequest).UnknownTags)
	resp := kmsg.NewPtrBrokerHeartbeatResponse()
	resp.Version = r.req.GetVersion()
	resp.ErrorCode = int16(kafka.ErrNotController)
	if !l.stalled && l.stop == nil {
		l.testimony(l.cfg.Clock.Mono()).SetOn(resp)
	}
	r.reply(resp)
}

// surveyVoters runs before each Tick of the active controller. It asks the other voters before brokers
// are fenced, and again while brokers stay silent.
func (l *loop) surveyVoters(t controller.Times) {
	s := &l.leadership.survey
	expiring := l.machine.Expiring(t)
	switch {
	case l.cfg.Call == nil:
	case s.state == surveyDelaysFencing:
		if s.missing <= 0 || t.Mono >= s.until {
			s.state = surveyIdle
			l.machine.PostponeFencing(0)
		}
	case len(expiring) > 0:
		s.interval = resurveyMin
		s.next = t.Mono.Add(s.interval)
		if l.askVoters(expiring) {
			s.state = surveyDelaysFencing
			s.until = t.Mono.Add(surveyWait)
			l.machine.PostponeFencing(s.until)
		}
	case t.Mono >= s.next:
		l.resurvey(t.Mono)
	}
}

// resurvey asks about the fenced brokers that are silent. The answer before their fencing may have been
// lost, or they may have restarted and be unable to register. On an unfit node, it looks for a successor.
func (l *loop) resurvey(now clock.Mono) {
	s := &l.leadership.survey
	hearing := l.testimony(now).Heard
	var lost []int32
	for id, b := range l.machine.Image().Brokers() {
		if b.Fenced && hearing.Age(id) >= l.cfg.Machine.SessionTimeout {
			lost = append(lost, id)
		}
	}
	if len(lost) == 0 || !slices.Equal(lost, s.lost) {
		s.interval = 0
	}
	s.lost = lost
	s.interval = retry.Between(resurveyMin, resurveyLimit).Next(s.interval)
	s.next = now.Add(s.interval)
	if len(lost) == 0 {
		s.favored = 0
	}
	if len(lost) > 0 || l.unfit() || l.contacts.Lossy(now, l.cfg.Machine.NodeID) {
		l.askVoters(nil)
	}
}

// unfit reports whether the active controller is slow or accepts no new connections.
func (l *loop) unfit() bool { return l.demoted(l.cfg.Machine.NodeID) || l.machine.StrandsBrokers() }

// demoted reports whether the broker in a voter's process is demoted. The voter is probably as slow.
func (l *loop) demoted(voter int32) bool { return l.cfg.Holder.Load().Broker(voter).Demoted() }

// otherVoters returns the voters except this node.
func (l *loop) otherVoters() (voters []raftmeta.Peer) {
	servers, _ := l.inst.Load().servers() // without voters, nobody is asked
	for _, server := range servers {
		node, directory, err := raftmeta.ParseServerID(server.ID)
		if err == nil && server.Suffrage == raft.Voter && node != l.cfg.Machine.NodeID {
			voters = append(voters, raftmeta.Peer{Node: node, Directory: directory})
		}
	}
	return voters
}

// askVoters starts a round, and reports whether there is a voter to ask.
func (l *loop) askVoters(expiring []int32) bool {
	voters := l.otherVoters()
	s := &l.leadership.survey
	s.round++
	s.missing = (len(voters) + 1) / 2
	s.needed = s.missing + 1
	for _, voter := range voters {
		a := surveyAnswer{term: l.leadership.term, round: s.round, expiring: expiring, voter: voter}
		l.helpers.Go(func() { l.ask(a) })
	}
	return len(voters) > 0
}

// ask sends a survey to one voter, and passes the answer to the loop.
func (q *Quorum) ask(a surveyAnswer) {
	resp, _, err := q.call(a.voter, peerhealth.NewSurvey())
	if err == nil {
		a.testimony = peerhealth.TestimonyOf(resp)
		q.inbox.Offer(a)
	}
}

// call tries the addresses of a voter in turn, and returns the last one that it has tried.
func (q *Quorum) call(voter raftmeta.Peer, req kmsg.Request) (resp kmsg.Response, address string, err error) {
	addresses, err := q.resolve(voter)
	for _, address = range addresses {
		resp, err = q.cfg.Call(q.cfg.Network, address, req, q.done)
		if err == nil {
			return resp, address, nil
		}
	}
	return nil, address, cmp.Or(err, errors.New("no known address"))
}

// surveyAnswered steps back if the voter hears more brokers, or as many and this node is unfit. For
// brokers that are already fenced, two rounds must agree, because a broker that returns may reach another
// voter first.
func (l *loop) surveyAnswered(a surveyAnswer) {
	if l.leadership == nil || l.leadership.term != a.term || l.stop != nil {
		return
	}
	s := &l.leadership.survey
	if a.round == s.round && !slices.Contains(a.expiring, a.voter.Node) { // only another voter can speak for that broker
		s.missing--
	}
	if a.round == s.round {
		s.needed--
	}
	now := l.cfg.Clock.Mono()
	self := l.cfg.Machine.NodeID
	c := peerhealth.Comparison{
		Active: self, Voter: a.voter.Node, Own: l.testimony(now), Theirs: a.testimony, Expiring: a.expiring,
		Session: l.cfg.Machine.SessionTimeout, SessionOf: l.machine.SessionTimeoutOf,
	}
	gained, lost := c.Gains(), c.Losses()
	if len(gained) <= len(lost) {
		// While each commit needs this node's slow disk, a successor gains nothing and its election takes long.
		helps := l.machine.StrandsBrokers() || s.needed <= 0
		unfit := l.unfit() || (l.contacts.Lossy(now, self) && a.testimony.SteadyExcept(self))
		if len(lost) == 0 && unfit && helps && !l.demoted(a.voter.Node) {
			l.stepBackFor(now, a.voter, nil)
		}
		return
	}
	confirmed := s.favored > 0 && s.favored == a.round-1
	s.favored = a.round
	s.next = min(s.next, now.Add(resurveyMin))
	if len(a.expiring) > 0 || confirmed {
		l.stepBackFor(now, a.voter, gained)
	}
}

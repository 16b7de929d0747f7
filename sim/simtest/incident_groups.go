package simtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// memberRead describes the messages that matchMemberRead matches.
	memberRead = "read by a group member"
	// pausePointTimeout is the time for which a pause waits for a call of PausePoint.
	pausePointTimeout = time.Second
)

// member describes a client that has joined a consumer group. It has one of the two requests.
type member struct {
	group     string
	join      *kmsg.JoinGroupRequest
	heartbeat *kmsg.ConsumerGroupHeartbeatRequest
}

// noteMember records the group of a client that joins one.
func (c *Cluster) noteMember(x *exchange) {
	var m member
	switch request := x.request.(type) {
	case *kmsg.JoinGroupRequest:
		if request.ProtocolType == "consumer" {
			m = member{group: request.Group, join: request}
		}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		if request.MemberEpoch == 0 {
			m = member{group: request.Group, heartbeat: request}
		}
	}
	if m.group != "" {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.members[x.clientID] = m
	}
}

// member returns the membership of a client that matchMemberRead has matched.
func (c *Cluster) member(clientID string) member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members[clientID]
}

// matchMemberRead is like matchRead, but matches only members of consumer groups.
func (c *Cluster) matchMemberRead(x *exchange) string {
	if _, ok := c.members[x.clientID]; !ok {
		return ""
	}
	return c.matchRead(x)
}

// matchCommit matches an offset commit on its way to the coordinator, or a successful response if
// stored is set. It returns the group.
func (c *Cluster) matchCommit(x *exchange, stored bool) (group string) {
	switch request := x.request.(type) {
	case *kmsg.OffsetCommitRequest:
		group = request.Group
	case *kmsg.TxnOffsetCommitRequest:
		group = request.Group
	default:
		return ""
	}
	p := offsetsPartition(c.controller.image(), group)
	if p == nil || p.Leader != x.node.id || stored != (x.frame != nil) || stored && !committed(x.response()) {
		return ""
	}
	return group
}

// committed reports whether a response confirms at least one offset.
func committed(response kmsg.Response) bool {
	switch response := response.(type) {
	case *kmsg.OffsetCommitResponse:
		for _, topic := range response.Topics {
			if slices.ContainsFunc(topic.Partitions, func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode == 0 }) {
				return true
			}
		}
	case *kmsg.TxnOffsetCommitResponse:
		for _, topic := range response.Topics {
			if slices.ContainsFunc(topic.Partitions, func(p kmsg.TxnOffsetCommitResponseTopicPartition) bool { return p.ErrorCode == 0 }) {
				return true
			}
		}
	}
	return false
}

func (c *Cluster) planCoordinatorMoved(random *rand.Rand) plan {
	stored, step := random.IntN(2) == 0, 1+random.Int32N(brokerCount-1)
	text, outcome := "move the coordinator before the commit arrives", "arrives at the former coordinator"
	if stored {
		text, outcome = "move the coordinator after the commit is stored", "is stored, but its response is lost"
	}
	return plan{
		trigger: "offset commit", match: func(x *exchange) string { return c.matchCommit(x, stored) }, text: text,
		strikes: true,
		run: func(t *trigger) error {
			group, to := t.subject, c.brokers[(t.node.id-1+step)%brokerCount]
			if err := c.electOther(offsetsPartition(c.controller.image(), group), to); err != nil {
				return err
			}
			err := c.await("the former coordinator to resign", stepTimeout, func() bool {
				response, err := call[*kmsg.DescribeGroupsResponse](c, t.node, 5, &kmsg.DescribeGroupsRequest{Groups: []string{group}})
				return err == nil && response.Groups[0].ErrorCode != 0
			})
			if err != nil {
				return err
			}
			c.logf("%s: group %q moved from broker %d to broker %d; a commit of client %q %s", CoordinatorMoved, group, t.node.id, to.id, t.clientID, outcome)
			t.release(!stored)
			return nil
		},
	}
}

// pause is the pause of one client. The cluster's mutex guards begun.
type pause struct {
	clientID string
	begun    bool
	reached  chan struct{} // closed if the pause begins at a pause point
	resumed  chan struct{}
}

// PausePoint marks a place in a consumer's code at which [ConsumerPaused] may stop it, as a long
// garbage collection or a frozen container would. It blocks while the client with this client ID is
// paused, and otherwise returns immediately. Call it before each effect, and not while holding a
// lock that another consumer needs.
//
// A consumer that does not call PausePoint keeps running during the pause, without its connections.
// Give each consumer its own client ID, because the pause affects all clients with the same ID.
func (c *Cluster) PausePoint(clientID string) { c.awaitResume(clientID, true) }

// awaitResume blocks while a client is paused. If begin is set, it begins a pause that is due.
func (c *Cluster) awaitResume(clientID string, begin bool) {
	c.mu.Lock()
	p := c.pause
	affected := p != nil && p.clientID == clientID
	if affected && begin && !p.begun {
		p.begun = true
		close(p.reached)
	}
	paused := affected && p.begun
	c.mu.Unlock()
	if paused {
		<-p.resumed
	}
}

func (c *Cluster) setPause(p *pause) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pause = p
}

// beginPause begins a pause at the client's next pause point, or after pausePointTimeout.
func (c *Cluster) beginPause(p *pause) (where string) {
	late := time.NewTimer(pausePointTimeout)
	defer late.Stop()
	select {
	case <-p.reached:
	case <-late.C:
	case <-c.ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.begun {
		return "at a pause point"
	}
	p.begun = true
	return "on the network only, because it has not reached a pause point"
}

func (c *Cluster) planConsumerPaused(random *rand.Rand) plan {
	extra := between(random, 3*time.Second, 5*time.Second)
	return plan{
		trigger: memberRead, match: c.matchMemberRead, flexible: true,
		text: fmt.Sprintf("pause the member until %v after the group has rebalanced without it", extra),
		run:  func(t *trigger) error { return c.pauseConsumer(t, extra) },
	}
}

func (c *Cluster) pauseConsumer(t *trigger, extra time.Duration) error {
	m := c.member(t.clientID)
	p := &pause{clientID: t.clientID, reached: make(chan struct{}), resumed: make(chan struct{})}
	c.setPause(p)
	defer close(p.resumed)
	defer c.setPause(nil)
	t.release(true)
	where := c.beginPause(p)
	c.advance(reached) // the next check fails the incident if the client has left
	c.logf("%s: paused client %q of group %q %s", ConsumerPaused, t.clientID, m.group, where)
	if _, clientIDs, err := c.describe(m); err == nil && !slices.Contains(clientIDs, t.clientID) {
		return fmt.Errorf("client %q left group %q before the pause", t.clientID, m.group)
	}
	err := c.await("the session to expire", groupTimeout, func() bool {
		state, clientIDs, err := c.describe(m)
		if err == nil && !slices.Contains(clientIDs, t.clientID) && (state == "Stable" || len(clientIDs) == 0) {
			return true
		}
		_ = c.sleep(pollMax) // await notices a closed cluster
		return false
	})
	if err != nil {
		return err
	}
	c.logf("%s: the session of client %q expired, and the group rebalanced", ConsumerPaused, t.clientID)
	if err := c.sleep(extra); err != nil {
		return err
	}
	c.logf("%s: resumed client %q", ConsumerPaused, t.clientID)
	return nil
}

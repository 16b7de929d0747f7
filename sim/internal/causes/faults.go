package causes

import (
	"encoding/binary"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// This file has the causes that are faults.

const (
	forever = time.Duration(math.MaxInt64 / 2)
	// settle is the time that a healthy node needs to act on a change, or to clear a backlog.
	settle = 500 * time.Millisecond
	// recovery is the time that the nodes need to reconnect, elect and catch up after a fault.
	recovery = 4 * time.Second
	// storeDelayMax is the longest call of a healthy object store.
	storeDelayMax = 50 * time.Millisecond
)

// effectKind is what a fault does to a node.
type effectKind uint8

const (
	down       effectKind = iota // from the end of a process, or the request to stop, until the next is ready
	stalled                      // the process, a goroutine or a disk call waits
	diskFailed                   // from a failed call until the node has recovered, or its process has ended
	corrupted                    // a file, until its repair
	storeFailed
	linkDelayed // between the node and a client
	linkBroken
	peerLink // any fault between two nodes
)

// effect is the effect of a fault on a node.
type effect struct {
	node     int32
	target   string // the other host, the file or the call of the object store
	from, to time.Duration
}

func (c *checker) addEffect(kind effectKind, e effect) {
	if c.views[e.node] == nil {
		return // a node of another cluster
	}
	list := c.effects[kind]
	if n := len(list) - 1; n >= 0 && list[n].node == e.node && list[n].target == e.target && list[n].from <= e.from && e.from <= list[n].to {
		list[n].to = max(list[n].to, e.to)
		return
	}
	c.effects[kind] = append(list, e)
}

// indexFaults derives the effects from the spans and the trace.
func (c *checker) indexFaults() {
	for _, s := range c.Spans {
		c.addSpan(s)
	}
	for _, l := range c.Lines {
		kind, _, _ := strings.Cut(l.Text, " ")
		if strings.HasPrefix(kind, "bounds=") {
			name, value, _ := strings.Cut(strings.TrimPrefix(kind, "bounds="), ":")
			c.bounds[name], _ = strconv.Atoi(value)
		}
		c.events[kind] = append(c.events[kind], l)
	}
	for _, l := range c.Lines {
		switch node := nodeOf(l.Lane); {
		case l.Lane == "fault":
			c.addHit(l)
		case strings.HasPrefix(l.Text, "rot: "):
			e := rotOf(l)
			e.to = c.repairedBy(e)
			c.addEffect(corrupted, e)
		case node == noNode:
		case l.Text == "paused":
			c.addEffect(stalled, effect{node, "", l.At, min(c.next("resumed", node, l.At), c.next("end", node, l.At))})
		case l.Text == "start of process 1":
			c.addEffect(down, effect{node, "", 0, c.readyAfter(node, l.At)})
		case l.Text == "stop requested", strings.HasPrefix(l.Text, "end of process"):
			c.addEffect(down, effect{node, "", l.At, c.readyAfter(node, c.next("start", node, l.At))})
		}
	}
}

// rotOf returns the effect of a line such as "rot: n1 data/t-0/0.log, byte 5".
func rotOf(l line) effect {
	words := strings.Fields(l.Text)
	return effect{nodeOf(words[1]), words[2], l.At, forever}
}

// repairedBy returns the time at which corruption stops being a cause. That is after the replica's last
// repair, or at its next corruption, whose effect then lasts for both.
func (c *checker) repairedBy(rot effect) time.Duration {
	replicaOf := func(e effect) string { return path.Base(path.Dir(e.target)) }
	next := c.next("rot:", noNode, rot.from+1, fmt.Sprintf("rot: n%d ", rot.node), "/"+replicaOf(rot)+"/")
	name := replicaOf(rot)
	dash := strings.LastIndexByte(name, '-')
	attrs := fmt.Sprintf("topic=%s partition=%s ", name[:dash], name[dash+1:])
	repaired := c.latest("corruption-repaired", rot.node, next, attrs)
	if repaired > max(rot.from, c.latest("corruption-found", rot.node, next, attrs)) {
		return repaired + recovery
	}
	return min(next+recovery, forever)
}

func (c *checker) addSpan(s span) {
	e := effect{nodeOf(s.Host), s.Target, s.From, s.To}
	if e.node == noNode {
		e.node, e.target = nodeOf(s.Target), s.Host
	}
	switch {
	case e.node == noNode:
	case s.Fault == "disk.slow", s.Fault == "aim.stall":
		c.addEffect(stalled, e)
	case s.Fault == "store.slow":
		if s.To-s.From > storeDelayMax {
			c.addEffect(storeFailed, e)
		}
	case nodeOf(e.target) != noNode:
		c.addEffect(peerLink, e)
	case s.Fault == "net.delay", s.Fault == "net.partition":
		c.addEffect(linkDelayed, e)
	default:
		c.addEffect(linkBroken, e)
	}
}

// addHit adds a line of the lane fault, such as "disk.full n1:FILE" or "store.error n1 get OBJECT".
func (c *checker) addHit(l line) {
	mark, detail, _ := strings.Cut(l.Text, " ")
	switch area, _, _ := strings.Cut(mark, "."); {
	case mark == "disk.hang":
	case area == "disk":
		host, file, _ := strings.Cut(detail, ":")
		e := effect{nodeOf(host), file, l.At, c.next("end", nodeOf(host), l.At)}
		if mark == "disk.full" {
			e.to = l.At + recovery
		} else if slices.Contains([]string{"disk.rot", "disk.lostwrite", "disk.misdirect", "disk.replaced"}, mark) {
			c.addEffect(corrupted, effect{e.node, file, l.At, forever})
		} else if c.next("log-directory-offline", e.node, l.At) > l.At+2*recovery { // the node continues or exits
			e.to = min(e.to, l.At+2*recovery)
		}
		c.addEffect(diskFailed, e)
	case area == "store":
		host, call, _ := strings.Cut(detail, " ")
		c.addEffect(storeFailed, effect{nodeOf(host), call, l.At, l.At})
	}
}

// from reports whether a node has logged the line with all the texts. For noNode, any node counts.
func (l line) from(node int32, texts ...string) bool {
	return (node == noNode || nodeOf(l.Lane) == node) && !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(l.Text+" ", text) })
}

// attributes returns the text that identifies the partition in an event.
func (p part) attributes() string { return fmt.Sprintf("topic=%s partition=%d ", p.topic, p.index) }

// next returns the time of a node's first event of a kind with all the texts, from a time on.
func (c *checker) next(kind string, node int32, from time.Duration, texts ...string) time.Duration {
	for _, l := range c.events[kind] {
		if l.At >= from && l.from(node, texts...) {
			return l.At
		}
	}
	return forever
}

// latest is like next for the last event up to a time. It returns 0 if there is none.
func (c *checker) latest(kind string, node int32, to time.Duration, texts ...string) time.Duration {
	for _, l := range slices.Backward(c.events[kind]) {
		if l.At <= to && l.from(node, texts...) {
			return l.At
		}
	}
	return 0
}

// readyAfter returns when a node was first seen ready after a time.
func (c *checker) readyAfter(node int32, from time.Duration) time.Duration {
	for _, v := range c.views[node] {
		if v.at >= from && v.image != nil {
			return v.at
		}
	}
	return forever
}

// handledBy returns the time by which a node has handled or dropped a request without a response. The
// request of a member waits only for faults, and for earlier requests on its connection.
func (c *checker) handledBy(x *exchange) time.Duration {
	until := x.at + settle
	if !x.is(heartbeats...) && !x.is(classicAPIs...) || x.previous != nil && x.previous.resp == nil {
		until = x.at + lateMax
	}
	for before := x.at; before < until; {
		before = until
		for _, kind := range []effectKind{linkDelayed, stalled} {
			for _, e := range c.effects[kind] {
				if e.from <= until && e.node == x.node && (kind == stalled || e.target == x.conn.Client) {
					until = max(until, e.to+settle)
				}
			}
		}
	}
	return until
}

// logged reports whether any node has logged an event with all the texts between a time and the failure.
func (f *failure) logged(from time.Duration, kind string, texts ...string) bool {
	return f.next(kind, noNode, from, texts...) <= f.at
}

// found reports whether a matching effect lasted between a time and the failure.
func (f *failure) found(kind effectKind, from time.Duration, match func(effect) bool) bool {
	return slices.ContainsFunc(f.effects[kind], func(e effect) bool { return e.from <= f.at && from <= e.to && match(e) })
}

// affected reports whether one of the effects was on a node, or on any node for noNode, since a time.
func (f *failure) affected(node int32, from time.Duration, kinds ...effectKind) bool {
	return slices.ContainsFunc(kinds, func(kind effectKind) bool {
		return f.found(kind, from, func(e effect) bool { return node == noNode || e.node == node })
	})
}

func (f *failure) onLink(e effect) bool { return e.node == f.node && e.target == f.conn.Client }

// nodeDown holds if the node was not ready at some time during the request.
func nodeDown(f *failure) bool { return f.affected(f.node, f.sent, down) }

// nodeEnded holds if the process that accepted the connection has ended or is stopping.
func nodeEnded(f *failure) bool { return f.affected(f.node, f.conn.Dialed, down) }

func nodeStalled(f *failure) bool { return f.affected(f.node, f.sent-settle, stalled) }

func nodeDiskFailed(f *failure) bool { return f.affected(f.node, f.sent-settle, diskFailed) }

// exiting holds if a disk call of the process has failed, and the process has closed its listener in order to exit.
func exiting(f *failure) bool {
	closed := f.next("client-listener-closed", f.node, f.latest("start", f.node, f.sent))
	return nodeDiskFailed(f) && closed <= f.at && endsSoon(f)
}

// endsSoon is a further requirement for exiting. The process first waits for its jobs, which may be paused.
func endsSoon(f *failure) bool {
	end := f.next("end", f.node, f.sent)
	return end <= f.at+recovery || end <= f.at+2*recovery && nodeStalled(f)
}

// replicaCorrupted holds if a fault has changed a file of this node's replica, and no repair had completed.
func replicaCorrupted(f *failure) bool {
	return f.found(corrupted, f.sent, func(e effect) bool { return e.node == f.node && f.hasFile(e) })
}

// partitionCorrupted is like replicaCorrupted for any replica. Followers cannot copy a corrupt batch.
func partitionCorrupted(f *failure) bool { return f.found(corrupted, f.sent, f.hasFile) }

func (p part) hasFile(e effect) bool {
	return strings.Contains(e.target, fmt.Sprintf("/%s-%d/", p.topic, p.index))
}

// clientDelayed holds if the traffic between this client and this node was delayed.
func clientDelayed(f *failure) bool { return f.found(linkDelayed, f.sent, f.onLink) }

// clientCutOff holds if a connection between this client and this node was reset, silenced or refused.
func clientCutOff(f *failure) bool { return f.found(linkBroken, f.conn.Dialed, f.onLink) }

// peersFailed holds if a fault has recently affected a node or a link between nodes. It is a cause only
// for requests that wait for followers, coordinators or the quorum.
func peersFailed(f *failure) bool { return f.faultSince(f.sent - recovery) }

func (f *failure) faultSince(from time.Duration) bool {
	return f.affected(noNode, from, down, stalled, diskFailed, peerLink)
}

// controllerSilent holds if the request has waited, and a fault may have kept the controller from responding.
func controllerSilent(f *failure) bool { return f.at-f.sent >= settle && peersFailed(f) }

// storeReadFailed holds if a read of this node from the object store has recently failed or was slow.
func storeReadFailed(f *failure) bool {
	return f.found(storeFailed, f.sent-recovery, func(e effect) bool { return e.node == f.node && strings.HasPrefix(e.target, "get") })
}

// waitsForStore holds if a client gives up a fetch that may still wait for the object store.
func waitsForStore(f *failure) bool {
	return f.is(kmsg.Fetch) && slices.ContainsFunc(f.values("remote.fetch.max.wait.ms"), func(value string) bool {
		ms, err := strconv.ParseInt(value, 10, 64)
		return err == nil && (f.at-f.sent-settle).Milliseconds() < ms
	})
}

// ringOutdated holds if the node's process has not opened the cluster's current key ring. Unless the node has
// failed to get a key, that needs a fault, because a ring becomes current only after all unfenced brokers have it.
func ringOutdated(f *failure) bool {
	versions := f.newestAt(f.at).Entry(extension.EntryKeyVersions)
	if versions == nil {
		return false
	}
	current := binary.BigEndian.Uint64(versions.Value)
	started := f.latest("start", f.node, f.sent)
	opened := f.next("key-ring-in-use", f.node, started, fmt.Sprintf("version=%d ", current))
	return current > 0 && opened > f.sent && (peersFailed(f) || f.next("encryption-key-unavailable", f.node, started) < opened)
}

// shrunk returns the cause that the run has a tiny value for a bound.
func shrunk(bound string) cause {
	return func(f *failure) bool { return f.bounds[bound] > 0 }
}

// sentAway holds if the node has closed its connections, because a fault cut it off from the controller.
func sentAway(f *failure) bool {
	return slices.ContainsFunc(f.events["clients-sent-away"], func(l line) bool {
		return nodeOf(l.Lane) == f.node && f.conn.Dialed <= l.At && l.At <= f.at+settle && f.faultSince(l.At-recovery)
	})
}

// cutOff holds if the node has found that it is cut off from the cluster, and a fault explains that.
func cutOff(f *failure) bool { return f.cutOffSince(f.sent) }

// dismissed holds if the connection was open while the node was cut off. The client may notice its end later.
func dismissed(f *failure) bool { return f.cutOffSince(f.conn.Dialed) }

func (f *failure) cutOffSince(from time.Duration) bool {
	return slices.ContainsFunc(f.events["broker-cut-off"], func(l line) bool {
		ended := min(f.next("broker-cut-off-ended", f.node, l.At), f.next("end", f.node, l.At))
		return nodeOf(l.Lane) == f.node && l.At <= f.at && from <= ended && f.faultSince(l.At-recovery)
	})
}

// linkFailed is a further requirement for preferredAvoided. A few probes clear a link after the end of its fault.
func linkFailed(f *failure) bool {
	return f.logged(0, "peer-unreachable") && f.affected(noNode, f.sent-2*recovery, down, stalled, peerLink)
}

// afterUnacknowledged holds if an error has a cause for a Produce request with acks=0 that the connection has
// carried since its last response. A node reports such an error by closing the connection.
func afterUnacknowledged(f *failure) bool {
	for x := f.previous; x != nil && x.resp == nil; x = x.previous {
		if x.unacknowledged() && slices.ContainsFunc(x.requested, func(it item) bool { return it.index != noIndex && f.mayReject(x, it.subject) }) {
			return true
		}
	}
	return false
}

// mayReject reports whether any error has a cause for a batch that waits for no replicas.
func (c *checker) mayReject(x *exchange, batch subject) bool {
	waits := codes{kafka.ErrRequestTimedOut, kafka.ErrNotEnoughReplicas, kafka.ErrNotEnoughReplicasAfterAppend, kafka.ErrDuplicateSequenceNumber}
	return slices.ContainsFunc(rules(), func(r rule) bool {
		rejects := slices.Contains(r.keys, kmsg.Produce) && !slices.Contains(waits, r.codes[0])
		return rejects && r.cause(&failure{checker: c, exchange: x, subject: batch, code: r.codes[0]})
	})
}

// impatient holds if the client gave up before the wait that it had requested, or its wait for a rebalance, was over.
func impatient(f *failure) bool {
	requested := f.sent + time.Duration(f.asked.number("MaxWaitMillis"))*time.Millisecond
	return f.at < requested+settle || f.at < f.heldUntil()+settle && notLeft(byAnyone)(f)
}

// waitsForPeers holds unless the node can respond without any other node.
func waitsForPeers(f *failure) bool {
	return !f.is(kmsg.ApiVersions, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeProducers)
}

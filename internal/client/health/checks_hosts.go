package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func hostChecks() []check {
	const manual = "handle-a-half-broken-host.md"
	return []check{
		{
			id: "broker-cut-off", severity: Broken, alerts: "MoldauBrokerCutOff", page: "nodes", manual: manual + "#cut-off-broker",
			when:   "A running broker reaches no active controller, and its peers have one or do not respond.",
			remedy: "Restore the network between the broker and the controllers, or start the nodes that are down. The command lists the nodes.",
			run:    brokersCutOff,
		},
		{
			id: "peer-unreachable", severity: Warning, alerts: "MoldauPeerUnreachable", page: "nodes", manual: manual + "#unreachable-broker",
			when:   "A broker cannot reach the inter-broker listener of a running broker.",
			remedy: "Correct the firewall, the routes or advertised.listeners. The command lists the nodes.",
			run:    peersUnreachable,
		},
		{
			id: "controller-unreachable", severity: Warning, alerts: "MoldauControllerUnreachable", page: "nodes", manual: manual + "#unreachable-controller",
			when:   "A broker or a dedicated controller cannot reach the controller listener of a running node.",
			remedy: "Correct the firewall, the routes or the controller's address. The command shows the voters.",
			run:    controllersUnreachable,
		},
		{
			id: "broker-slow", severity: Warning, alerts: "MoldauBrokerDemoted", page: "nodes", manual: manual + "#slow-broker",
			when: "A broker is demoted as slow, or its disk or network latency is at least 100 ms " +
				"and five times that of its peers.",
			remedy: "Repair or replace the disk or the network link. A demotion ends automatically after the broker has recovered. The command lists the nodes.",
			run:    brokersSlow,
		},
		{
			id: "broker-unstable", severity: Warning, alerts: "MoldauBrokerDemoted", page: "nodes", manual: manual,
			when: "A broker is demoted because it keeps failing and returning.",
			remedy: "Look for a link that fails repeatedly, and for pauses or crashes of the host or the process. " +
				"The demotion ends after 30 seconds to 8 minutes without a failure, or with a clean restart. " +
				"The command lists the nodes.",
			run: brokersUnstable,
		},
	}
}

// The limits from which a broker is slow. The controller uses the same limits for a demotion.
const (
	slowMs        = 100
	slowFactor    = 5
	comparedPeers = 2
)

func brokersCutOff(e *evaluation) {
	for _, b := range e.Brokers {
		if !b.Host.CutOff {
			continue
		}
		f := e.add(id(b.ID), e.command("cluster nodes"), "Broker %d is running, but is cut off from the cluster. It names no leaders, so that its clients try other brokers.", b.ID)
		if b.Fenced {
			f.Cause += " The controller has fenced it." + e.remainingISRs(b.ID)
		}
	}
}

// blocked is a listener of a running node, and the brokers that cannot reach it.
type blocked struct {
	healthapi.Link // of the first broker, or of one whose error points to the MTU
	from           []*Broker
}

// blockedListeners groups the broken links by their targets. It skips the nodes that may be down, which
// other checks report.
func (e *evaluation) blockedListeners(links func(*healthapi.Host) []healthapi.Link) (all []blocked) {
	for i := range e.Brokers {
		b := &e.Brokers[i]
		for _, link := range links(&b.Host) {
			if !e.isRunning(link.Node, link.ForMs) {
				continue
			}
			at := slices.IndexFunc(all, func(l blocked) bool { return l.Node == link.Node && l.Address == link.Address })
			if at < 0 {
				at = len(all)
				all = append(all, blocked{Link: link})
			}
			if link.DropsLargePackets() {
				all[at].Error = link.Error
			}
			all[at].from = append(all[at].from, b)
		}
	}
	slices.SortStableFunc(all, func(a, b blocked) int { return cmp.Compare(a.Node, b.Node) })
	return all
}

// isRunning reports whether a node is known to run although it has failed to respond to a peer for a time.
func (e *evaluation) isRunning(node int32, failedMs int64) bool {
	q := e.Quorum
	for _, b := range e.Brokers {
		responded := b.Host.CutOff || !b.Fenced && b.Unreachable == ""
		// Without a controller, a broker that has died is not fenced.
		if b.ID == node && (responded || !b.Fenced && q != nil) {
			return true
		}
	}
	if q == nil {
		return false
	}
	if report, sent := q.Dedicated[node]; sent && report.AgeMs < failedMs {
		return true
	}
	for _, r := range slices.Concat(q.Voters, q.Observers) {
		if r.ReplicaID == node && newestFetch(q)-r.LastFetch < min(failedMs, voterSilenceMs) {
			return true
		}
	}
	return false
}

// describe returns the first sentence of a finding.
func (l *blocked) describe(listener string) string {
	var ids []string
	for _, b := range l.from {
		ids = append(ids, id(b.ID))
	}
	noun := "Brokers"
	if len(ids) == 1 {
		noun = "Broker"
	}
	return fmt.Sprintf("%s %s cannot reach node %d at %s, its %s listener.", noun, Abbreviate(ids), l.Node, l.Address, listener)
}

func peersUnreachable(e *evaluation) {
	for _, l := range e.blockedListeners(func(h *healthapi.Host) []healthapi.Link { return h.Brokers }) {
		cause := l.describe("inter-broker")
		if l.Avoided {
			cause += e.avoidance(l.Node)
		}
		for _, b := range l.from {
			if b.Host.Avoided {
				cause += e.avoidance(b.ID)
			}
		}
		e.addLink(l.Link, "cluster nodes", cause)
	}
}

// addLink adds the finding for a broken link.
func (e *evaluation) addLink(l healthapi.Link, command, cause string) {
	f := e.add(id(l.Node), e.command(command), "%s", cause)
	f.Detail = l.Error
	if l.DropsLargePackets() {
		f.Cause += mtuCause
		f.Remedy = mtuRemedy + " The command shows the addresses."
	}
}

func (e *evaluation) avoidance(broker int32) string {
	return fmt.Sprintf(" The controller avoids broker %d as a leader.", broker) + e.leaderships(broker) + e.remainingISRs(broker)
}

func controllersUnreachable(e *evaluation) {
	for _, l := range e.blockedListeners(func(h *healthapi.Host) []healthapi.Link { return h.Controllers }) {
		if e.CommitsStuck && l.Node == e.Quorum.LeaderID && !l.DropsLargePackets() {
			continue // heartbeats wait for a commit, so their timeouts prove no broken link
		}
		cause := l.describe("controller")
		if e.Quorum != nil {
			cause += fmt.Sprintf(" Node %d is the active controller.", e.Quorum.LeaderID)
		}
		e.addLink(l.Link, "cluster quorum", cause)
	}
	if e.Quorum == nil {
		return
	}
	for _, voter := range slices.Sorted(maps.Keys(e.Quorum.Dedicated)) {
		for _, l := range e.Quorum.Dedicated[voter].Unreachable {
			if e.isRunning(l.Node, l.ForMs) {
				const format = "Controller %d cannot reach node %d at %s, its controller listener."
				e.addLink(l, "cluster quorum", fmt.Sprintf(format, voter, l.Node, l.Address))
			}
		}
	}
}

func brokersSlow(e *evaluation) {
	for i := range e.Brokers {
		b := &e.Brokers[i]
		for _, r := range []healthapi.Resource{healthapi.Disk, healthapi.Network} {
			switch {
			case b.Host.Demotion == r:
				e.add(id(b.ID), e.command("cluster nodes"), "Broker %d is demoted because of its slow %s.%s%s%s", b.ID, r, latency(&b.Host, r), e.leaderships(b.ID), e.remainingISRs(b.ID))
			case b.Host.Demotion == "" && e.isSlow(b, r):
				e.add(id(b.ID), e.command("cluster nodes"), "The %s of broker %d is much slower than that of its peers.%s The broker is not demoted, so it delays writes with acks=all.", r, b.ID, latency(&b.Host, r))
			}
		}
	}
}

func brokersUnstable(e *evaluation) {
	for _, b := range e.Brokers {
		if b.Host.Demotion == healthapi.Unstable {
			const format = "Broker %d is demoted because it keeps failing and returning.%s%s"
			e.add(id(b.ID), e.command("cluster nodes"), format, b.ID, e.leaderships(b.ID), e.remainingISRs(b.ID))
		}
	}
}

func (e *evaluation) isSlow(b *Broker, r healthapi.Resource) bool {
	var peers []float64
	for _, other := range e.Brokers {
		if ms := other.Host.LatencyMs(r); other.ID != b.ID && ms > 0 {
			peers = append(peers, ms)
		}
	}
	slices.Sort(peers)
	return len(peers) >= comparedPeers && b.Host.LatencyMs(r) >= max(slowMs, slowFactor*peers[len(peers)/2])
}

// latency returns a sentence with the current latency of a resource, or "" if it is unknown.
func latency(h *healthapi.Host, r healthapi.Resource) string {
	switch {
	case h.LatencyMs(r) == 0:
		return ""
	case r == healthapi.Disk:
		return fmt.Sprintf(" A sync in %s takes %.0f ms.", h.Disk, h.DiskMs)
	}
	return fmt.Sprintf(" A round trip to the nearest controller takes %.0f ms.", h.NetworkMs)
}

// leaderships returns a sentence with the number of partitions that a broker leads.
func (e *evaluation) leaderships(broker int32) string {
	led := 0
	for _, t := range e.Topics {
		for _, p := range t.Partitions {
			if p.Leader == broker {
				led++
			}
		}
	}
	if led == 0 {
		return " Its leaderships have moved to other brokers."
	}
	return " It still leads " + Plural(led, "partition") + "."
}

// remainingISRs returns a sentence with the sizes of the ISRs that a broker has left, or "".
func (e *evaluation) remainingISRs(broker int32) string {
	bySize := map[int]int{}
	for _, t := range e.Topics {
		for _, p := range t.Partitions {
			if p.Leader >= 0 && slices.Contains(p.Replicas, broker) && !slices.Contains(p.ISR, broker) {
				bySize[len(p.ISR)]++
			}
		}
	}
	var parts []string
	for _, size := range slices.Sorted(maps.Keys(bySize)) {
		parts = append(parts, Plural(bySize[size], "partition")+" with "+Plural(size, "in-sync replica"))
	}
	if len(parts) == 0 {
		return ""
	}
	return " That leaves " + strings.Join(parts, " and ") + "."
}

package safestop

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Hosts holds the reports of the nodes that have sent one, by ID.
type Hosts map[int32]healthapi.Host

// Demoted reports whether a broker is demoted.
func (h Hosts) Demoted(broker int32) bool { return h[broker].Demotion != "" }

func (h Hosts) demotionCause(broker int32) string {
	if h[broker].Demotion == healthapi.Unstable {
		return "repeated failures"
	}
	return "slow " + string(h[broker].Demotion)
}

// KeepsUp reports whether a broker is demoted, and would join the ISRs of the given leaders as soon as its
// demotion ends. That requires a report from each leader.
func (h Hosts) KeepsUp(broker int32, leaders []int32) bool {
	if own := h[broker]; !h.Demoted(broker) || own.DiskFault || len(own.Brokers) > 0 {
		return false
	}
	return !slices.ContainsFunc(leaders, func(leader int32) bool {
		report, known := h[leader]
		return !known || slices.Contains(report.Behind, broker)
	})
}

// DemotionRemedy explains how to restore a demoted broker that does not keep up.
func DemotionRemedy(broker int32) string {
	return fmt.Sprintf("repair its host, or set moldau.demotion.enable=false for broker %d and wait until it is in sync", broker)
}

// connected returns the largest number of nodes that can work under one leader from the list. broken
// returns the link that separates a leader from a follower. If one does, connected also describes it.
func connected(nodes []int32, broken func(leader, follower int32) string) (most int, cause string) {
	for _, leader := range nodes {
		count, link := 0, ""
		for _, follower := range nodes {
			if text := broken(leader, follower); text != "" {
				link = text
			} else {
				count++
			}
		}
		if count > most {
			most = count
			cause = link
		}
	}
	return most, cause
}

// replicationLink describes the broken link between two replicas, or returns "". Followers call the leader.
func (h Hosts) replicationLink(leader, follower int32) string {
	return describeLink(h[follower].Brokers, follower, leader)
}

// raftLink describes the broken link between two voters, or returns "". Both directions must work, because
// either voter may have the longer log, and then only that voter can win.
func (h Hosts) raftLink(leader, follower int32) string {
	forward := describeLink(h[leader].Controllers, leader, follower)
	return cmp.Or(forward, describeLink(h[follower].Controllers, follower, leader))
}

func describeLink(links []healthapi.Link, from, to int32) string {
	link, broken := healthapi.FindLink(links, to)
	if !broken || from == to {
		return ""
	}
	text := fmt.Sprintf("; node %d cannot reach node %d at %s", from, to, link.Address)
	if link.DropsLargePackets() {
		text += ": check the MTU"
	}
	return text
}

package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// progressChecks find the outages that the metadata does not show.
func progressChecks() []check {
	const manual = "handle-a-half-broken-host.md"
	return []check{
		{
			id: "commits-stuck", severity: Broken, page: "nodes", manual: manual + "#unreachable-controller",
			when: "The active controller has pending metadata changes, and commits none for five seconds.",
			remedy: "Check the MTU of the links between the voters, and their disks. " +
				"Until then, stop the active controller, so that another voter takes over. " +
				"The command shows the voters.",
			run: commitsStuck,
		},
		{
			id: "writes-stalled", severity: Broken, page: "nodes", manual: manual + "#unreachable-broker",
			when: "A leader has waited five seconds for an in-sync replica, or no in-sync follower can reach it.",
			remedy: "Check the follower's disk and its link to the leader, including the MTU. " +
				"The command lists the nodes.",
			run: writesStalled,
		},
	}
}

const (
	mtuCause  = " The link seems to drop large packets."
	mtuRemedy = "Check the MTU of both hosts and of the network between them, " +
		"and let ICMP messages about too large packets pass."
)

func commitsStuck(e *evaluation) {
	q := e.Quorum
	if !e.CommitsStuck {
		return
	}
	cause := fmt.Sprintf("The active controller, node %d, cannot commit, so no leader or ISR can change.", q.LeaderID)
	var responding []string
	for _, v := range q.Voters {
		if v.ReplicaID != q.LeaderID && newestFetch(q)-v.LastFetch < healthapi.StallLimit.Milliseconds() {
			responding = append(responding, id(v.ReplicaID))
		}
	}
	if len(responding) > 0 {
		cause += " Its links to " + nameNodes(responding) + " carry heartbeats, but its records are not stored."
	}
	e.add(id(q.LeaderID), e.command("cluster quorum"), "%s", cause)
}

// addLaggingVoter adds the finding for a voter whose heartbeats pass, but which stores no records.
func (e *evaluation) addLaggingVoter(v admin.QuorumReplica) {
	if e.CommitsStuck {
		return // that finding names the voters
	}
	const format = "Voter %d responds to the active controller, but lacks %s."
	f := e.add(id(v.ReplicaID), e.command("cluster quorum"), format, v.ReplicaID, Plural(int(v.Lag), "metadata record"))
	f.Remedy = "If it does not catch up, check its disk, and the MTU of its links. The command shows the voters."
	f.Manual = "handle-a-half-broken-host.md#unreachable-controller"
}

func nameNodes(ids []string) string {
	if len(ids) == 1 {
		return "node " + ids[0]
	}
	return "nodes " + Abbreviate(ids)
}

func writesStalled(e *evaluation) {
	unfetched := e.unfetchedPartitions()
	for _, b := range e.Brokers {
		stalls := b.Host.Stalls
		if len(stalls) == 0 || b.Host.CutOff { // a cut-off broker does not know which partitions it has lost
			stalls = unfetched[b.ID]
		}
		byReplica := func(a, b healthapi.Stall) int { return cmp.Compare(a.Replica, b.Replica) }
		for _, s := range slices.SortedFunc(slices.Values(stalls), byReplica) {
			e.addStall(b.ID, s)
		}
	}
}

// unfetchedPartitions counts, by leader, the partitions in which no in-sync follower can reach the leader. The
// leader of such a partition reports no stall until it receives a write.
func (e *evaluation) unfetchedPartitions() map[int32][]healthapi.Stall {
	byLeader := map[int32][]healthapi.Stall{}
	for _, t := range e.Topics {
		for _, p := range t.Partitions {
			followers := slices.DeleteFunc(slices.Clone(p.ISR), func(replica int32) bool { return replica == p.Leader })
			reaches := func(follower int32) bool {
				_, broken := healthapi.FindLink(e.host(follower).Brokers, p.Leader)
				return !broken
			}
			if len(followers) > 0 && !slices.ContainsFunc(followers, reaches) {
				leader := healthapi.Host{Stalls: byLeader[p.Leader]}
				leader.AddStall(slices.Min(followers), healthapi.StallLimit)
				byLeader[p.Leader] = leader.Stalls
			}
		}
	}
	return byLeader
}

func (e *evaluation) addStall(leader int32, s healthapi.Stall) {
	f := e.add(id(leader), e.command("cluster nodes"), "Broker %d cannot commit writes to %s that it leads.",
		leader, Plural(s.Partitions, "partition"))
	link, broken := healthapi.FindLink(e.host(s.Replica).Brokers, leader)
	switch {
	case s.Replica == leader:
		f.Cause += fmt.Sprintf(" It has waited %s for its own disk.", Duration(s.ForMs))
		f.Remedy = "Repair or replace the disk, or stop the broker. The command lists the nodes."
	case broken:
		f.Cause += fmt.Sprintf(" Broker %d is in the ISR, but cannot reach it at %s.", s.Replica, link.Address)
		f.Remedy = linkRemedy(s.Replica, link) + " The command lists the nodes."
		f.Detail = link.Error
	default:
		f.Cause += fmt.Sprintf(" It has waited %s for broker %d, which is in the ISR.", Duration(s.ForMs), s.Replica)
	}
}

func linkRemedy(from int32, link healthapi.Link) string {
	remedy := fmt.Sprintf("Repair the link from broker %d to broker %d at %s.", from, link.Node, link.Address)
	if link.DropsLargePackets() {
		remedy += " " + mtuRemedy
	}
	return remedy
}

// outOfSyncRemedy returns the remedy for the replicas of the topics that are outside their ISRs. It returns ""
// unless one of them is on a running broker, and would not join by waiting. topics is sorted.
func (e *evaluation) outOfSyncRemedy(topics []string) string {
	var remedies []string
	for _, t := range e.Topics {
		_, affected := slices.BinarySearch(topics, t.Name)
		if !affected {
			continue
		}
		for _, p := range t.Partitions {
			for _, replica := range p.Replicas {
				if slices.Contains(p.ISR, replica) || len(remedies) == remediesMax {
					continue
				}
				remedy := e.followerRemedy(replica, p.Leader)
				if remedy != "" && !slices.Contains(remedies, remedy) {
					remedies = append(remedies, remedy)
				}
			}
		}
	}
	if len(remedies) == 0 {
		return ""
	}
	return strings.Join(remedies, " ") + " Start any offline nodes. The command lists the replicas."
}

// remediesMax limits the links and brokers that one remedy names. Their own findings name the rest.
const remediesMax = 2

// followerRemedy returns what a follower needs before it can join the ISR of a leader, or "".
func (e *evaluation) followerRemedy(follower, leader int32) string {
	host := e.host(follower)
	link, broken := healthapi.FindLink(host.Brokers, leader)
	switch {
	case broken:
		return linkRemedy(follower, link)
	case host.CutOff:
		return fmt.Sprintf("Restore the network of broker %d, which is cut off.", follower)
	case host.Demotion != "":
		return fmt.Sprintf("Repair broker %d, which stays out of the ISRs while it is demoted.", follower)
	}
	return ""
}

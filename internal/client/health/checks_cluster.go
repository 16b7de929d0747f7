package health

import (
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const controllerNotChecked = "controller-not-checked"

func clusterChecks() []check {
	return []check{
		{
			id: "cluster-unreachable", severity: Broken, manual: "troubleshoot-client-errors.md",
			when:   "No bootstrap server responds.",
			remedy: "Start the nodes, or correct the address and the security options. Then check again.",
			run:    clusterUnreachable,
		},
		{
			id: "broker-down", severity: Broken, alerts: "MoldauNodeDown MoldauNodeCrashed MoldauProcessRestarting", page: "nodes", manual: "recover-from-failures.md#lost-node",
			when:   "A broker is fenced, or holds replicas and is not registered.",
			remedy: "Start the node on its host. If it is permanently lost, replace or decommission it. The command lists the nodes.",
			run:    brokersDown,
		},
		{
			id: "broker-unreachable", severity: Broken, page: "nodes", manual: "troubleshoot-client-errors.md",
			when:   "A broker in service does not respond at its advertised address.",
			remedy: "Restart the node if it is frozen. Otherwise correct advertised.listeners or the firewall. The command lists the addresses.",
			run:    brokersUnreachable,
		},
		{
			id: "node-problem", severity: Warning, page: "nodes", manual: "recover-from-failures.md",
			when:   "A broker reports clock skew, a stalled shard, or no contact with a controller.",
			remedy: "Correct the host's clock or network, or restart the node. The command checks whether a restart is safe.",
			run:    nodeProblems,
		},
		{
			id: "no-controller", severity: Broken, alerts: "MoldauNoActiveController", page: "nodes", manual: "recover-from-failures.md#no-active-controller",
			when:   "No active controller responds.",
			remedy: "Start a majority of the voters, and make sure that they can reach each other. The command lists the nodes.",
			run:    noController,
		},
		{
			id: "voter-down", severity: Warning, page: "nodes", manual: "recover-from-failures.md#lost-node",
			when:   "A voter has not contacted the active controller, or has not caught up, for 10 seconds.",
			remedy: "Start the node on its host. The command shows the voters.",
			run:    votersDown,
		},
		{
			id: "voter-emptied", severity: Warning, page: "nodes", manual: "recover-from-failures.md#lost-node",
			when:   "A voter runs with an empty metadata directory.",
			remedy: "Restore the node's vote.",
			run:    votersEmptied,
		},
		{
			id: "partitions-offline", severity: Broken, alerts: "MoldauPartitionsWithoutLeader", page: "topics", manual: "recover-from-failures.md#partition-without-a-leader",
			when:   "A partition has no leader.",
			remedy: "Start the nodes that hold the replicas. The command lists the replicas.",
			run:    partitionsOffline,
		},
		{
			id: "below-min-isr", severity: Broken, alerts: "MoldauBelowMinInsync", page: "topics", manual: "recover-from-failures.md#lost-node",
			when: "A partition has fewer in-sync replicas than `min.insync.replicas`.",
			remedy: "Start the nodes that hold the missing replicas, or lower min.insync.replicas. " +
				"If they are running, check their links to the leader, including the MTU. " +
				"The command lists the replicas.",
			run: belowMinISR,
		},
		{
			id: "under-replicated", severity: Warning, alerts: "MoldauCopiesOutOfSync", page: "topics", manual: "check-health.md#find-under-replicated-partitions",
			when:   "A replica is out of sync.",
			remedy: "Start the offline nodes, or wait for the followers to catch up. The command lists the replicas.",
			run:    underReplicated,
		},
		{
			id: "move-stalled", severity: Warning, alerts: "MoldauMoveStalled", page: "nodes", manual: "reassign-partitions.md",
			when:   "A broker has as many bytes left to copy as at a check one minute earlier.",
			remedy: "Raise the throttle, or cancel the moves with the command.",
			metric: "moldau_move_remaining_bytes",
			each:   moveStalled,
		},
		{
			id: "access-denied", severity: Unknown, manual: "diagnose-a-cluster.md#permissions",
			when:   "The ACLs deny a request that a check needs.",
			remedy: "Check again as a user with more permissions.",
			run:    denied,
		},
		{
			id: "not-checked", severity: Unknown, manual: "diagnose-a-cluster.md#unknown-results",
			when:   "A request that a check needs fails, times out or is not supported.",
			remedy: "If the broker does not support the check, use its own monitoring. Otherwise fix the other findings, and check again with a longer timeout.",
			run:    notChecked,
		},
		{
			id: controllerNotChecked, severity: Unknown, page: "nodes", manual: "check-health.md#check-a-node",
			when:   "A voter is not a broker, so clients cannot request its report.",
			remedy: "Monitor the node's HTTP endpoints. The command shows the voters.",
			run:    controllersNotChecked,
		},
	}
}

const (
	voterSilenceMs = 10_000
	moveStallMs    = 60_000
)

func clusterUnreachable(e *evaluation) {
	if e.Unreachable != "" {
		e.add("", e.command("doctor"), "The cluster is unreachable.").Detail = e.Unreachable
	}
}

func brokersDown(e *evaluation) {
	down := map[int32]bool{}
	for _, t := range e.Topics { // older versions of Kafka do not list fenced brokers
		for _, p := range t.Partitions {
			for _, replica := range p.Replicas {
				down[replica] = true
			}
		}
	}
	for _, b := range e.Brokers {
		down[b.ID] = b.Fenced && !b.Host.CutOff
	}
	for _, node := range slices.Sorted(maps.Keys(down)) {
		if down[node] {
			e.add(id(node), e.command("cluster nodes"), "Broker %d is not in service. Its disks and its services were not checked.", node)
		}
	}
}

func brokersUnreachable(e *evaluation) {
	for _, b := range e.Brokers {
		if b.Unreachable != "" {
			e.add(id(b.ID), e.command("cluster nodes"), "Broker %d does not respond at its advertised address %s. Its disks and its services were not checked.", b.ID, b.Address).Detail = b.Unreachable
		}
	}
}

// problems returns the conditions that a broker lists in /readyz.
func (b *Broker) problems() []string {
	if b.Report == nil {
		return nil
	}
	return b.Report.Problems
}

func nodeProblems(e *evaluation) {
	for _, b := range e.Brokers {
		for _, problem := range b.problems() {
			if !strings.HasPrefix(problem, "log directory ") && !strings.HasPrefix(problem, MasterKeyProblem) && !healthapi.IsHostProblem(problem) { // these have their own checks
				e.add(id(b.ID), e.command("cluster safe-to-stop", id(b.ID)), "Broker %d reports: %s.", b.ID, problem)
			}
		}
	}
}

func noController(e *evaluation) {
	if e.NoController {
		e.add("", e.command("cluster nodes"), "No active controller responds. Topics cannot be changed, and no leaders can be elected.")
	}
}

func votersDown(e *evaluation) {
	q := e.Quorum
	if q == nil {
		return
	}
	newest := newestFetch(q)
	for _, v := range q.Voters {
		if v.ReplicaID != q.LeaderID && !q.Emptied(&v) && newest-v.LastFetch > voterSilenceMs {
			f := e.add(id(v.ReplicaID), e.command("cluster quorum"), "Voter %d is not in contact with the active controller.", v.ReplicaID)
			if e.isRunning(v.ReplicaID, voterSilenceMs) {
				f.Remedy = "The node is running. Make sure that node " + id(q.LeaderID) + " can reach its controller listener. The command shows the addresses."
				f.Manual = "handle-a-half-broken-host.md#unreachable-controller"
			}
		} else if !q.Emptied(&v) && v.Lag > 0 && newest-v.LastCaughtUp > voterSilenceMs {
			e.addLaggingVoter(v)
		}
	}
}

// newestFetch returns the current time on the active controller's clock.
func newestFetch(q *admin.Quorum) (newest int64) {
	for _, v := range slices.Concat(q.Voters, q.Observers) {
		newest = max(newest, v.LastFetch)
	}
	return newest
}

func votersEmptied(e *evaluation) {
	if e.Quorum == nil {
		return
	}
	for _, v := range e.Quorum.Voters {
		if v.ReplicaID != e.Quorum.LeaderID && e.Quorum.Emptied(&v) {
			e.add(id(v.ReplicaID), e.command("cluster quorum replace", id(v.ReplicaID)), "Node %d cannot vote because its directory was emptied.", v.ReplicaID)
		}
	}
}

func controllersNotChecked(e *evaluation) {
	if e.Quorum == nil {
		return
	}
	var nodes []string
	for _, voter := range e.Quorum.VoterIDs() {
		if !slices.ContainsFunc(e.Brokers, func(b Broker) bool { return b.ID == voter }) {
			nodes = append(nodes, id(voter))
		}
	}
	if len(nodes) > 0 {
		e.add("", e.command("cluster quorum"), "The disks, keys and certificates of the dedicated controllers (%s) were not checked.", strings.Join(nodes, ", "))
	}
}

// addTopics adds one finding for a list of topics, unless the list is empty. format receives the list.
func (e *evaluation) addTopics(topics []string, command, format string) {
	if len(topics) > 0 {
		e.add(only(topics), e.command(command, topics...), format, Abbreviate(topics))
	}
}

// addOutOfSync is like addTopics, for sorted topics with replicas outside their ISRs.
func (e *evaluation) addOutOfSync(topics []string, format string) {
	if len(topics) > 0 {
		f := e.add(only(topics), e.command("topic describe", topics...), format, Abbreviate(topics))
		f.Remedy = e.outOfSyncRemedy(topics)
	}
}

func partitionsOffline(e *evaluation) {
	topics := e.topicsWith(func(p Partition) bool { return p.Leader < 0 })
	e.addTopics(topics, "topic describe", "Partitions of %s have no leader, so clients cannot produce to them or consume from them.")
}

func belowMinISR(e *evaluation) {
	topics := map[string]bool{}
	for _, s := range e.samples["kafka_cluster_partition_underminisr"] {
		topics[s.Labels["topic"]] = true
	}
	const format = "Partitions of %s have too few in-sync replicas, so they reject writes with acks=all."
	e.addOutOfSync(slices.Sorted(maps.Keys(topics)), format)
}

func underReplicated(e *evaluation) {
	topics := e.topicsWith(func(p Partition) bool { return p.Leader >= 0 && len(p.ISR) < len(p.Replicas) })
	e.addOutOfSync(topics, "Partitions of %s are under-replicated.")
}

func moveStalled(e *evaluation, s sample) {
	if s.UnchangedMs > moveStallMs {
		e.add(s.broker, e.command("topic reassign --cancel"), "The replica moves to %s make no progress.", s.origin())
	}
}

func denied(e *evaluation) {
	var all []string
	for _, gap := range e.Gaps {
		if gap.Denied && !slices.Contains(all, gap.What) {
			all = append(all, gap.What)
		}
	}
	if len(all) > 0 {
		e.add("", e.command("doctor"), "Your ACLs do not allow checking: %s.", strings.Join(all, "; "))
	}
}

func notChecked(e *evaluation) {
	add := func(what, why string) {
		e.add("", e.command("doctor --timeout 1m"), "Could not check %s.", what).Detail = why
	}
	for _, gap := range e.Gaps {
		if !gap.Denied {
			add(gap.What, gap.Why)
		}
	}
	for _, b := range e.Brokers {
		if b.Report != nil && b.Report.LagUnknown {
			add("the consumer lag on broker "+id(b.ID), "the broker is still measuring it")
		}
		if b.Report != nil && b.Report.Incomplete != "" {
			add("all metrics of broker "+id(b.ID), b.Report.Incomplete)
		}
	}
	for _, s := range e.services {
		if s.Incomplete != "" {
			add("all metrics of "+instance(s), s.Incomplete)
		}
	}
}

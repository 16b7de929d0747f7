package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

func riskChecks() []check {
	return []check{
		{
			id: "single-broker", severity: Risk, page: "nodes", manual: "add-and-remove-nodes.md",
			when:   "The cluster has one broker.",
			remedy: "For production, add two nodes or enable backups. The command shows the state of backups.",
			run:    singleBroker,
		},
		{
			id: "single-replica", severity: Risk, page: "topics", manual: "reassign-partitions.md",
			when:   "A partition has one replica, although the cluster has several brokers.",
			remedy: "Add replicas.",
			run:    singleReplicas,
		},
		{
			id: "single-rack", severity: Risk, page: "topics", manual: "balance-a-cluster.md",
			when:   "All replicas of a partition are in one rack, although the cluster has several racks.",
			remedy: "Spread the replicas over the racks.",
			run:    singleRack,
		},
		{
			id: "missing-rack", severity: Risk, page: "nodes", manual: "set-up-a-cluster.md#enable-rack-awareness",
			when:   "A broker has no rack, although other brokers have one.",
			remedy: "Set broker.rack, and restart the broker. Until then, it never replicates through the object store. The command shows the racks.",
			run:    missingRacks,
		},
		{
			id: "settings-differ", severity: Risk, page: "nodes", manual: "configure-a-broker.md",
			when:   "A property that does not describe a host differs between brokers of the same release.",
			remedy: "Use the same value on all nodes. The command shows where a broker's values come from.",
			run:    settingsDiffer,
		},
		{
			id: "releases-differ", severity: Risk, page: "nodes", manual: "restart-and-upgrade.md",
			when:   "The brokers run different releases, as they do during an upgrade.",
			remedy: "Complete the upgrade, or roll it back. The command shows the version of each broker.",
			run:    releasesDiffer,
		},
		{
			id: "file-limit", severity: Risk, page: "nodes", manual: "diagnose-a-cluster.md#risks",
			when:   "A broker may open fewer than 16,384 files.",
			remedy: "Raise the hard limit (LimitNOFILE in systemd, --ulimit nofile in Docker), and restart the node. The command checks whether a restart is safe.",
			run:    fileLimits,
		},
	}
}

const filesMin = 16_384

func singleBroker(e *evaluation) {
	if len(e.Brokers) == 1 {
		e.add("", e.command("backup status"), "The cluster has one broker, so every partition has a single replica.")
	}
}

func singleReplicas(e *evaluation) {
	if len(e.Brokers) > 1 {
		topics := e.topicsWith(func(p Partition) bool { return len(p.Replicas) == 1 })
		command := fmt.Sprint("topic reassign --replication-factor ", min(len(e.Brokers), 3))
		e.addTopics(topics, command, "Partitions of %s have a single replica. The loss of one disk loses their records.")
	}
}

func singleRack(e *evaluation) {
	rackOf, racks := map[int32]string{}, map[string]bool{}
	for _, b := range e.Brokers {
		if b.Rack != "" {
			rackOf[b.ID], racks[b.Rack] = b.Rack, true
		}
	}
	topics := e.topicsWith(func(p Partition) bool {
		return len(p.Replicas) > 1 && !slices.ContainsFunc(p.Replicas, func(r int32) bool { return rackOf[r] == "" || rackOf[r] != rackOf[p.Replicas[0]] })
	})
	if len(racks) > 1 && len(topics) > 0 {
		e.add(only(topics), e.command("cluster rebalance --execute"), "Partitions of %s have all their replicas in one rack.", Abbreviate(topics))
	}
}

func missingRacks(e *evaluation) {
	if !slices.ContainsFunc(e.Brokers, func(b Broker) bool { return b.Rack != "" }) {
		return
	}
	for _, b := range e.Brokers {
		if b.Rack == "" {
			e.add(fmt.Sprint(b.ID), e.command("cluster status"), "Broker %d has no rack, although other brokers have one.", b.ID)
		}
	}
}

// describesHost reports whether a property normally differs between the nodes of a cluster.
func describesHost(name string) bool {
	suffixes := []string{".id", ".rack", ".roles", ".dir", ".dirs", ".file", ".location", ".listen", "listeners", ".protocol.map", ".threads", ".shards", ".throttled.rate"}
	prefixes := []string{"controller.quorum.voters", "controller.quorum.bootstrap", "controller.quorum.auto", "moldau.service", "moldau.maintenance", "moldau.log."}
	return slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) }) ||
		slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// release returns the version of a broker, or "".
func (b *Broker) release() string {
	if b.Report == nil {
		return ""
	}
	return b.Report.Version
}

func releasesDiffer(e *evaluation) {
	known := slices.DeleteFunc(slices.Clone(e.Brokers), func(b Broker) bool { return b.release() == "" })
	if i := slices.IndexFunc(known, func(b Broker) bool { return b.release() != known[0].release() }); i >= 0 {
		first, other := known[0], known[i]
		e.add(id(other.ID), e.command("cluster nodes"), "Broker %d runs version %s, but broker %d runs version %s.",
			first.ID, first.release(), other.ID, other.release())
	}
}

// settingsDiffer compares only brokers of the same release, because an upgrade can change the defaults.
func settingsDiffer(e *evaluation) {
	type setting struct {
		broker         int32
		release, value string
	}
	all := map[string][]setting{}
	for _, b := range e.Brokers {
		if e.RunsKafka(b.ID) { // its defaults differ
			continue
		}
		for name, value := range b.Configs { //det:ok fills a map
			if !describesHost(name) {
				all[name] = append(all[name], setting{b.ID, b.release(), value})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, other := range all[name] {
			first := all[name][slices.IndexFunc(all[name], func(s setting) bool {
				return s.release == other.release || s.release == "" || other.release == ""
			})]
			if first.value != other.value {
				const format = "Property %s is %q on broker %d, but %q on broker %d."
				command := e.command("config describe broker", id(other.broker))
				e.add(id(other.broker), command, format, name, first.value, first.broker, other.value, other.broker)
				break
			}
		}
	}
}

func fileLimits(e *evaluation) {
	for _, b := range e.Brokers {
		if b.Report != nil && b.Report.FilesMax > 0 && b.Report.FilesMax < filesMin {
			e.add(id(b.ID), e.command("cluster safe-to-stop", id(b.ID)), "Broker %d may open only %d files, which limits its connections and open segments.", b.ID, b.Report.FilesMax)
		}
	}
}

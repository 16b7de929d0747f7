package health

import "github.com/moldau/moldau/internal/base/waits"

func waitChecks() []check {
	return []check{
		{
			id: "rebuild-needed", severity: Broken, page: "topics", manual: "tiered-storage.md#rebuild-a-manifest",
			when:   "The metadata misses uploads of a tiered partition, as after a recovery of the quorum or the restore of a node.",
			remedy: "Rebuild the topic's manifests. The command shows the plan, and runs it with --execute.",
			metric: "moldau_wait_seconds",
			each:   where("reason", []string{string(waits.Rebuild)}, rebuildNeeded),
		},
		{
			id: "long-wait", severity: Warning, page: "nodes", manual: "diagnose-a-cluster.md#waits",
			when:   "A repair, the log cleaner or the loading of keys has waited for a server for a minute.",
			remedy: "Start that server, or restore the broker's access to it. The work then continues. The command lists the nodes.",
			metric: "moldau_wait_seconds",
			each:   longWait,
		},
	}
}

const longWaitSeconds = 60

func rebuildNeeded(e *evaluation, s sample) {
	topic := s.Labels["topic"]
	e.add(topic, e.command("store rebuild", topic), "Uploads of %s have stopped, and some of its tiered records may be unreadable.", topic)
}

// longWait omits the waits for compaction, because an idle topic can keep its tombstones indefinitely.
func longWait(e *evaluation, s sample) {
	awaited := map[waits.Reason]string{
		waits.Broker:      "a response from broker " + s.Labels["peer"],
		waits.Controller:  "the active controller",
		waits.Keys:        "its encryption keys",
		waits.ObjectStore: "the object store",
	}[waits.Reason(s.Labels["reason"])]
	if awaited == "" || s.Value < longWaitSeconds {
		return
	}
	if topic := s.Labels["topic"]; topic != "" {
		awaited += ", which it needs for topic " + topic
	}
	e.add(s.broker, e.command("cluster nodes"), "Broker %s has waited %s for %s.", s.broker, Duration(int64(s.Value*1000)), awaited)
}

package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/partition/coord"
)

// topicWatch notices changes of topics that a coordinator sees in the metadata before it is notified of them. Until the
// notification, the groups may use outdated topics.
type topicWatch struct {
	cluster  coord.Cluster
	hashes   map[string]int64 // nil until a group needs topics
	notified []string
	pending  map[string]bool
}

// auditChanged notes a notification.
func (m *Machine) auditChanged(topics []string) {
	if w := &m.auditor().topics; w.hashes != nil {
		w.notified = append(w.notified, topics...)
	}
}

// awaitsNotification reports whether the metadata of the current step has changes that the groups do not know yet.
func (m *Machine) awaitsNotification(req *coord.Request) bool {
	w, c := &m.audit.topics, m.step.Cluster
	if w.hashes == nil && !m.audit.heartbeatGroups && (req == nil || !usesTopics(req.Body)) {
		return false
	}
	if w.cluster != c {
		hashes := map[string]int64{}
		for name := range c.TopicNames() {
			hashes[name] = modern.FreshHash(c, []string{name})
		}
		if w.hashes == nil {
			w.hashes, w.pending = hashes, map[string]bool{}
		}
		for _, known := range []map[string]int64{hashes, w.hashes} {
			for name := range known { //det:ok fills a set
				if hashes[name] != w.hashes[name] {
					w.pending[name] = true
				}
			}
		}
		w.cluster, w.hashes = c, hashes
	}
	for _, name := range w.notified {
		delete(w.pending, name)
	}
	w.notified = nil
	return len(w.pending) > 0
}

func usesTopics(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.ConsumerGroupHeartbeatRequest, *kmsg.ShareGroupHeartbeatRequest, *kmsg.StreamsGroupHeartbeatRequest, *kmsg.AlterShareGroupOffsetsRequest:
		return true
	}
	return false
}

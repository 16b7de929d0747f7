package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// sessionKey identifies a fetch session. Session IDs are unique only per node.
type sessionKey struct {
	node int32
	id   int32
}

// session is the state that the client and the broker share for a fetch session.
type session map[history.TopicPartition]history.SessionPart

// checkSessions follows every fetch session. It compares the partitions that each response includes
// or omits with shadow fetches, which are sessionless fetches of the same partitions just before
// and just after. Shadow fetches use generous size limits, so data that was available to them was
// also available to the session.
func checkSessions(r *run) {
	sessions := map[sessionKey]session{}
	for _, op := range r.ops {
		if op.Kind != history.KindSessionFetch || op.Session == nil {
			continue
		}
		key := sessionKey{op.Node, op.Session.ID}
		s := sessions[key]
		delete(sessions, key)
		switch {
		case !op.OK():
			continue // the broker's session state is unknown
		case op.Session.Epoch == 0:
			s = session{}
		case s == nil:
			continue // the history does not contain the start of the session
		}
		for _, part := range op.Session.Forgotten {
			delete(s, part)
		}
		for _, asked := range op.Session.Requested {
			known, there := s[asked.TopicPartition]
			if !there {
				known = history.SessionPart{TopicPartition: asked.TopicPartition, HighWatermark: history.Unknown, LogStart: history.Unknown}
			}
			known.Position = asked.Position
			s[asked.TopicPartition] = known
		}
		r.sessionResponse(op, s)
		if op.Session.Made != 0 {
			sessions[sessionKey{op.Node, op.Session.Made}] = s
		}
	}
}

// sessionResponse checks one response and updates the session state.
func (r *run) sessionResponse(op *history.Op, s session) {
	for _, current := range op.Session.Answered {
		if _, there := s[current.TopicPartition]; !there {
			r.violation("session-stranger", []*history.Op{op}, "%s is in the response but not in the session", r.name(current.TopicPartition))
		}
	}
	parts := make([]history.TopicPartition, 0, len(s))
	for part := range s {
		parts = append(parts, part)
	}
	slices.SortFunc(parts, func(a, b history.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for _, part := range parts {
		current := find(op.Session.Answered, part)
		before, after := find(op.Session.Before, part), find(op.Session.After, part)
		if before != nil && after != nil {
			r.sessionPart(op, s[part], current, before, after)
		}
		if current != nil {
			previous := *current
			previous.Position = s[part].Position
			s[part] = previous
		}
	}
}

func find(parts []history.SessionPart, part history.TopicPartition) *history.SessionPart {
	for i := range parts {
		if parts[i].TopicPartition == part {
			return &parts[i]
		}
	}
	return nil
}

// sessionPart checks one partition. previous is the state that the session last reported. current
// is the state in this response, or nil if the response omits the partition.
func (r *run) sessionPart(op *history.Op, previous history.SessionPart, current, before, after *history.SessionPart) {
	name := r.name(previous.TopicPartition)
	for code, event := range map[int16]history.EventKind{storageError: history.EventReadError, notLeader: history.EventLeader} {
		if hasCode(code, current, before, after) && r.during(event, previous.TopicPartition, op.Session.Since, op.Session.Until) {
			return // a read error or a leader change may affect only one of the three fetches
		}
	}
	if r.during(history.EventFlip, previous.TopicPartition, op.Session.Since, op.Session.Until) ||
		r.unrepaired(previous.TopicPartition, op.Session.Since, op.Session.Until) {
		return
	}
	empty := func(p *history.SessionPart) bool { return p == nil || p.Code == 0 && p.First < 0 }
	if op.Session.Limited && (hasCode(storageError, before, after) && empty(current) || hasCode(storageError, current) && empty(before) && empty(after)) {
		return // only a fetch that reads the records sees that the object store fails
	}
	between := func(v, low, high int64) bool { return v >= min(low, high) && v <= max(low, high) }
	steady := before.Code == after.Code
	if current == nil {
		switch {
		case steady && before.Code != 0:
			r.violation("session-omitted", []*history.Op{op}, "%s was omitted, but it has error %d", name, before.Code)
		case before.Code != 0 || after.Code != 0:
		case before.First >= 0 && after.First >= 0 && !op.Session.Limited:
			r.violation("session-omitted", []*history.Op{op}, "%s was omitted, but offset %d was available", name, before.First)
		case !between(previous.HighWatermark, before.HighWatermark, after.HighWatermark):
			r.violation("session-omitted", []*history.Op{op}, "%s was omitted, but its high watermark changed from %d to %d", name, previous.HighWatermark, before.HighWatermark)
		case !between(previous.LogStart, before.LogStart, after.LogStart):
			r.violation("session-omitted", []*history.Op{op}, "%s was omitted, but its log start offset changed from %d to %d", name, previous.LogStart, before.LogStart)
		}
		return
	}
	switch {
	case current.Code == notLeader && r.fetchFailed(notLeader, previous.TopicPartition, op.Session.Since, op.Session.Until):
		// The broker briefly lost leadership and regained it in a new epoch.
	case current.Code == offsetOutOfRange && after.Code != 0 && !steady:
		// The log start offset may have passed the position, and a later error hides that.
	case current.Code != before.Code && current.Code != after.Code:
		r.violation("session-differs", []*history.Op{op}, "%s returned error %d, but its shadow fetches returned %d and %d", name, current.Code, before.Code, after.Code)
	case !steady || before.Code != 0:
	case !between(current.HighWatermark, before.HighWatermark, after.HighWatermark):
		r.violation("session-differs", []*history.Op{op}, "%s returned high watermark %d, but its shadow fetches returned %d and %d", name, current.HighWatermark, before.HighWatermark, after.HighWatermark)
	case !between(current.LogStart, before.LogStart, after.LogStart):
		r.violation("session-differs", []*history.Op{op}, "%s returned log start offset %d, but its shadow fetches returned %d and %d", name, current.LogStart, before.LogStart, after.LogStart)
	case op.Session.Limited && min(before.First, current.First) < 0:
	case before.First == after.First && current.First != before.First:
		r.violation("session-differs", []*history.Op{op}, "%s returned records from offset %d, but its shadow fetches returned records from offset %d", name, current.First, before.First)
	}
}

// offsetOutOfRange is Kafka's OFFSET_OUT_OF_RANGE.
const offsetOutOfRange = 1

// storageError is Kafka's KAFKA_STORAGE_ERROR.
const storageError = 56

// notLeader is Kafka's NOT_LEADER_OR_FOLLOWER.
const notLeader = 6

// fetchFailed reports whether a sessionless fetch of the partition got the given error between two
// times.
func (r *run) fetchFailed(code int16, part history.TopicPartition, since, until int64) bool {
	return slices.ContainsFunc(r.h.Ops, func(o history.Op) bool {
		return o.Kind == history.KindFetch && o.Code == code && o.Topic == part.Topic && o.Partition == part.Partition && o.Return >= since && o.Invoke <= until
	})
}

// hasCode reports whether any non-nil response has the given error code.
func hasCode(code int16, responses ...*history.SessionPart) bool {
	return slices.ContainsFunc(responses, func(a *history.SessionPart) bool { return a != nil && a.Code == code })
}

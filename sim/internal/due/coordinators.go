package due

import "slices"

// Transaction is a transactional ID according to its coordinator's log.
type Transaction struct {
	// Name identifies the ID, its producer epoch and its latest transaction.
	Name               string
	Ongoing, Decided   bool
	StartMs, TimeoutMs float64
}

// Transaction adds the next step of a transactional ID.
func (t *Tasks) Transaction(x *Transaction, set Settings, c Clock) {
	switch {
	case x.Decided:
		t.add(Completion, 0, "%s is decided, but does not complete", x.Name)
	case x.Ongoing:
		t.add(TransactionExpiry, x.TimeoutMs+max(0, x.StartMs-c.NowMs), "%s stays open beyond its timeout", x.Name)
	default:
		wait := set.Number("transactional.id.expiration.ms") + set.Number("transaction.remove.expired.transaction.cleanup.interval.ms")
		t.add(IDExpiry, wait+c.AheadMs, "%s is unused, but does not expire", x.Name)
	}
}

// Partition identifies a partition by the ID of its topic.
type Partition struct {
	Topic [16]byte
	Index int32
}

// Group is a group according to its coordinator's log.
type Group struct {
	ID string
	// Type is as in a ListGroups response. It is empty for a group that has only offsets.
	Type    string
	Epoch   int32
	Members []Member
	Offsets []Offset
	Requests
}

// Requests summarizes the requests that the coordinators have received for a group.
type Requests struct {
	// Joins counts the JoinGroup requests, whose effects are not in the log until the rebalance ends.
	Joins int
	// SessionMs and RetentionMs are the highest values that clients have requested.
	SessionMs, RetentionMs float64
}

// Member is a member of a group.
type Member struct {
	ID    string
	Epoch int32
	// Contacts counts the requests that may have renewed its session.
	Contacts int
	// Topics is the subscription in a consumer group or a share group.
	Topics   []string
	Assigned []Partition
	// Revoking holds the partitions or tasks that the member must release within RebalanceMs.
	Revoking    []Partition
	RebalanceMs float64
}

// Offset is a committed or pending offset.
type Offset struct {
	Topic     string
	Partition int32
	CommitMs  int64
	// InUse is set if a member consumes the topic, or an open transaction has an offset for the partition.
	InUse bool
}

// Group adds the tasks of a group. partitions returns the partitions of a topic, or nil if it does not exist.
func (t *Tasks) Group(g *Group, set Settings, c Clock, partitions func(topic string) []Partition) {
	session := g.SessionMs
	if g.Type != "" && g.Type != "classic" {
		session = max(session, set.Number(g.Type+".session.timeout.ms"))
		t.assignment(g, session+set.Number(g.Type+".assignment.interval.ms"), partitions)
	}
	for _, m := range g.Members {
		t.add(MemberExpiry, session, "group %q keeps the silent member %q (after %d of its requests and %d joins)", g.ID, m.ID, m.Contacts, g.Joins)
	}
	if g.Type == "share" { // it has no offsets, and does not expire
		return
	}
	check := g.SessionMs + set.Number("offsets.retention.check.interval.ms")
	retention := max(g.RetentionMs, set.Number(OffsetsRetentionMs)) + c.AheadMs
	for _, o := range g.Offsets {
		if !o.InUse {
			t.add(OffsetExpiry, retention+check, "group %q keeps the offset %+v (in epoch %d, after %d joins)", g.ID, o, g.Epoch, g.Joins)
		}
	}
	if len(g.Members)+len(g.Offsets) == 0 {
		t.add(GroupExpiry, check, "group %q has no members and no offsets (in epoch %d, after %d joins)", g.ID, g.Epoch, g.Joins)
	}
}

// assignment requires that each revocation ends, and that each subscribed partition gets an owner. A member
// receives no partition until it has revoked the others.
func (t *Tasks) assignment(g *Group, waitMs float64, partitions func(topic string) []Partition) {
	var topics []string
	var owned []Partition
	revocationMs := 0.0
	for _, m := range g.Members {
		topics, owned = append(topics, m.Topics...), slices.Concat(owned, m.Assigned, m.Revoking)
		switch {
		case len(m.Revoking) > 0:
			revocationMs = max(revocationMs, m.RebalanceMs)
			t.add(Assignment, m.RebalanceMs, "member %q of group %q outlasts its rebalance timeout while it revokes %d partitions in epoch %d", m.ID, g.ID, len(m.Revoking), m.Epoch)
		case m.Epoch < g.Epoch:
			t.add(Assignment, waitMs, "member %q does not reach epoch %d of group %q", m.ID, g.Epoch, g.ID)
		}
	}
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		for _, p := range partitions(topic) {
			if !slices.Contains(owned, p) {
				t.add(Assignment, waitMs+revocationMs, "%s-%d has no owner in epoch %d of group %q", topic, p.Index, g.Epoch, g.ID)
			}
		}
	}
}

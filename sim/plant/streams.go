package plant

import "time"

// processors returns the bugs in the Streams runtime and in the fencing of its instances.
func processors() []Plant {
	by := []string{"liveness"} // this checker evaluates leftovers, which include wrong counts
	return []Plant{
		{
			Name: "offsets-before-state", Scenario: "streams", By: by,
			About: "offsets are committed while half of the state changes are not in the changelog yet",
			Edits: []Edit{{"streams/commit.go", "session.write", "if err := s.produce(t.Flush()); err != nil {", "changes := t.Flush()\nif err := s.produce(changes[:len(changes)/2]); err != nil {"}},
		},
		{
			Name: "windows-close-early", Scenario: "streams", By: by,
			About: "a window drops the records of its last half second",
			Edits: []Edit{{"streams/windower.go", "windower.open", "at+x.w.reach()+x.w.grace > *x.clock", "at+x.w.reach()+x.w.grace-500 > *x.clock"}},
		},
		{
			Name: "repartition-by-turns", Scenario: "streams", By: by,
			About: "records are written to a repartition topic round-robin, regardless of their keys",
			Edits: []Edit{{"streams/app.go", "App.partitioner", "return int(engine.PartitionOf(r.Key, int32(n)))", "next++\nreturn next % n"}},
		},
		{
			Name: "end-of-changelog-skipped", Scenario: "streams", By: by,
			About: "a store counts as restored without the last records of its changelog",
			Edits: []Edit{{"streams/changelog.go", "changelogs.handlePartition", "x.r.stores[l.spec.Name], messages, next)", "x.r.stores[l.spec.Name], messages[:max(0, len(messages)-5)], next)"}},
		},
		{
			Name: "zombies-not-fenced", Scenario: "streams", Conditions: "faults=none", Duration: 45 * time.Second, By: by,
			About: "an expired instance continues, and its group accepts offsets for work that other instances redo",
			Edits: []Edit{
				{"broker/coordinator/group/internal/classic/lifecycle.go", "Group.CheckCommit", "mb, code := g.check(c.MemberID, c.InstanceID)", "if c.Transactional {\nreturn nil, kafka.ErrNone\n}\nmb, code := g.check(c.MemberID, c.InstanceID)"},
				{"broker/coordinator/group/internal/classic/heartbeat.go", "Type.heartbeat", "return code", "return kafka.ErrNone"},
			},
		},
	}
}

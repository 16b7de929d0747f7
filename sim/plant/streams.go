package plant

import "time"

// processors returns the bugs in the Streams runtime and in the fencing of its instances.
func processors() []Plant {
	by := []string{"liveness"} // this checker evaluates leftovers, which include wrong counts
	return []Plant{
		{
			Name: "offsets-before-state", Scenario: "streams", By: by,
			About: "offsets are committed while half of the state changes are not in the changelog yet",
			Edits: []Edit{{"streams/commit.go", "\t\tif err := s.produce(t.Flush()); err != nil {\n", "\t\tchanges := t.Flush()\n\t\tif err := s.produce(changes[:len(changes)/2]); err != nil {\n"}},
		},
		{
			Name: "windows-close-early", Scenario: "streams", By: by,
			About: "a window drops the records of its last half second",
			Edits: []Edit{{"streams/windower.go", "at+x.w.reach()+x.w.grace > *x.clock\n", "at+x.w.reach()+x.w.grace-500 > *x.clock\n"}},
		},
		{
			Name: "repartition-by-turns", Scenario: "streams", By: by,
			About: "records are written to a repartition topic round-robin, regardless of their keys",
			Edits: []Edit{{"streams/app.go", "\t\t\treturn int(engine.PartitionOf(r.Key, int32(n)))\n", "\t\t\tnext++\n\t\t\treturn next % n\n"}},
		},
		{
			Name: "end-of-changelog-skipped", Scenario: "streams", By: by,
			About: "a store counts as restored without the last records of its changelog",
			Edits: []Edit{{"streams/changelog.go", "x.r.stores[l.spec.Name], messages, next)", "x.r.stores[l.spec.Name], messages[:max(0, len(messages)-5)], next)"}},
		},
		{
			Name: "zombies-not-fenced", Scenario: "streams", Conditions: "faults=none", Duration: 45 * time.Second, By: by,
			About: "an expired instance continues, and its group accepts offsets for work that other instances redo",
			Edits: []Edit{
				{"broker/group/internal/classic/lifecycle.go", "\tmb, code := g.check(c.MemberID, c.InstanceID)\n", "\tif c.Transactional {\n\t\treturn nil, kafka.ErrNone\n\t}\n\tmb, code := g.check(c.MemberID, c.InstanceID)\n"},
				{"broker/group/internal/classic/heartbeat.go", "\tcase code != kafka.ErrNone:\n\t\treturn code\n", "\tcase code != kafka.ErrNone:\n\t\treturn kafka.ErrNone\n"},
			},
		},
	}
}

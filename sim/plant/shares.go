package plant

import "time"

// shares returns the bugs in share groups.
func shares() []Plant {
	const (
		window = "broker/coordinator/share/window/"
		leader = "broker/coordinator/share/leader/"
		state  = "broker/coordinator/share/state/"
	)
	by := []string{"shares"}
	return []Plant{
		{
			Name: "share-ack-not-stored", Scenario: "shares", By: by,
			About: "a new leader does not know the acknowledgements above the start offset",
			Edits: []Edit{{window + "window.go", "Window.Snapshot", "if b.State != state.Available || b.Count > 0 {", "if b.State == state.Available && b.Count > 0 {"}},
		},
		{
			Name: "share-ack-confirmed-too-soon", Scenario: "shares", Conditions: "faults=none,kill:2s", Duration: 30 * time.Second, By: by,
			About: "an acknowledgement is confirmed before it is stored",
			Edits: []Edit{{leader + "acknowledge.go", "waiter.confirm", "a.Code = w.wait(a.write)", "a.Code = kafka.ErrNone"}},
		},
		{
			Name: "share-locks-stored-as-accepted", Scenario: "shares", By: by,
			About: "the records that consumers hold are lost when the leader changes",
			Edits: []Edit{{window + "window.go", "Window.Snapshot", "b.State, b.Count = state.Available, r.count-1", "b.State = state.Acknowledged"}},
		},
		{
			Name: "share-owner-not-checked", Scenario: "queues",
			About: "a member whose lock has expired acknowledges a record that another member holds",
			Edits: []Edit{{window + "acknowledge.go", "Window.check", "case r.member != member:", `case r.member == "":`}},
		},
		{
			Name: "share-locks-never-expire", Scenario: "shares", Conditions: "faults=none", By: []string{"deadlines"},
			About: "a record that a consumer has forgotten stays locked",
			Edits: []Edit{{
				window + "window.go", "Rules.Lock", "return r.LockDuration", "return 1000 * r.LockDuration",
			}},
		},
		{
			Name: "share-state-not-rewound", Scenario: "everything", Conditions: "features=none,share-groups,unclean-elections faults=none", Duration: 20 * time.Second, By: by,
			About: "a share group skips the records that reuse offsets after an unclean election",
			Edits: []Edit{{leader + "rewind.go", "partition.rewind", "end >= s.End()", "end >= 0"}},
		},
		{
			Name: "share-state-not-replayed", Scenario: "shares", By: by,
			About: "a new share coordinator keeps the first state of each share partition",
			Edits: []Edit{{state + "machine.go", "Machine.Replay", "case !e.Update:", "case !e.Update && old == nil:"}},
		},
		{
			Name: "share-order-frees-whole-key", Scenario: "ordered-shares", By: by,
			About: "a complete record frees all waiting records of its key, instead of the next one",
			Edits: []Edit{{window + "order.go", "Window.settle", "delete(freed, k.key)", ""}},
		},
		{
			Name: "share-order-backoff-frees-key", Scenario: "ordered-shares", By: by,
			About: "a record does not block its key during its backoff",
			Edits: []Edit{{window + "order.go", "Window.settle", "if k.waits && len(freed) > 0",
				"if !k.waits && k.key != noKey && runs.at(k.offset).parked() {\nfreed[k.key] = true\n}\n" +
					"if k.waits && len(freed) > 0"}},
		},
		{
			Name: "share-order-keys-not-reloaded", Scenario: "ordered-shares", By: by,
			About: "a new leader does not read the keys of the records that its predecessor has delivered",
			Edits: []Edit{{window + "order_acquire.go", "choice.admitRecord", "if waits := w.order.add(r.Key);",
				"key := r.Key\nif is.count > 0 {\nkey = nil\n}\nif waits := w.order.add(key);"}},
		},
	}
}

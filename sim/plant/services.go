package plant

import "time"

// services returns the bugs in the Schema Registry, in Connect and in authorization.
func services() []Plant {
	by := []string{"liveness"}
	return []Plant{
		{
			Name: "two-registries-write", Scenario: "registries", Conditions: "faults=none", Duration: time.Minute, By: by,
			About: "a registry that lost leadership keeps writing without fencing, so an ID may refer to two schemas",
			Edits: []Edit{
				{"registry/registry.go", "run", "transactional: transactionalID(group, journal.topic)", `transactional: ""`},
				{"registry/leadership.go", "leadership.current", "if o.isLeader && !active {", "if o.isLeader && !active && false {"},
				{"registry/leadership.go", "leadership.setLeader", "true, elected.Member == self", "true, was || elected.Member == self"},
				{"registry/membership.go", "leadership.newMember", "self.Leader = false\no.setLeader(nil, \"\")", "self.Leader = false"},
				{"registry/internal/api/versions.go", "call.register", "kept != nil && kept.ID == one.ID && kept.GUID == one.GUID && kept.Text == one.Text {\nreturn c.registration(kept, &candidate)", "kept != nil || one != nil {\nreturn c.registration(one, &candidate)"},
			},
		},
		{
			Name: "schema-told-before-commit", Scenario: "registries", Conditions: "faults=none", Duration: 40 * time.Second, By: by,
			About: "a schema is acknowledged although its transaction was not committed, and it is not read back",
			Edits: []Edit{
				{"registry/writer.go", "writer.write", "err = errors.Join(err, w.client.EndTransaction(ctx, kgo.TransactionEndTry(err == nil)))", "_ = w.client.EndTransaction(ctx, kgo.TransactionEndTry(err == nil))"},
				{"registry/internal/api/versions.go", "call.register", "kept != nil && kept.ID == one.ID && kept.GUID == one.GUID && kept.Text == one.Text {\nreturn c.registration(kept, &candidate)", "kept != nil || one != nil {\nreturn c.registration(one, &candidate)"},
			},
		},
		{
			Name: "cached-miss-rejects", Scenario: "schema-validation", By: by,
			About: "a lookup from before a schema's registration rejects a valid record",
			Edits: []Edit{{"broker/request/validation/inspect.go", "inspection.load", "e.succeeded > first.lookups", "e.succeeded > min(first.lookups, 0)"}},
		},
		{
			Name: "commit-before-put", Scenario: "connectors", By: by,
			About: "a sink's offsets are committed before its records are written",
			Edits: []Edit{{"connect/worker/put.go", "sinkRun.put", "s.markOffered(raw, origins)", "s.markAccepted(raw)\n_ = s.flush(ctx)\ns.markOffered(raw, origins)"}},
		},
		{
			Name: "lost-dead-letter", Scenario: "connectors", By: by,
			About: "a sink's offsets are committed past a record whose dead letter was not stored",
			Edits: []Edit{{"connect/worker/holds.go", "holds.limit", "next = min(next, one.offset)", "_ = one"}},
		},
		{
			Name: "tenant-partitions-per-topic", Scenario: "tenants", By: by,
			About: "the controller checks each new topic against a tenant's limit on partitions, instead of their sum",
			Edits: []Edit{{"broker/cluster/controller/topic_policy.go", "decisionBuilder.addPartitions", "int64(used+n) > t.MaxPartitions", "int64(n) > t.MaxPartitions"}},
		},
		{
			Name: "tenant-storage-per-broker", Scenario: "tenants", Conditions: "faults=none", Duration: time.Minute, By: by,
			About: "each broker applies a tenant's storage limit to its own partitions only",
			Edits: []Edit{{"broker/policy/tenancy/storage.go", "storage.settle", "s.elsewhere = others.Bytes", "s.elsewhere = 0"}},
		},
		{
			Name: "tenant-storage-counted-twice", Scenario: "tenants", Conditions: "faults=none,stop:2s", Duration: 20 * time.Second, By: by,
			About: "after a leader change, a partition counts twice against its tenant's storage limit",
			Edits: []Edit{{"broker/policy/tenancy/storage.go", "storage.settle", "fits := s.local.Cover+others.Cover == s.local.Whole", "fits := true"}},
		},
		{
			Name: "readers-may-write", Scenario: "acls", By: by,
			About: "any principal that may describe a topic may write to it",
			Edits: []Edit{{"broker/request/api/00_produce.go", "produceCall.readAll", "c.may.May(acl.Write, acl.Topic, t.nameOr(topic))", "c.may.May(acl.Describe, acl.Topic, t.nameOr(topic))"}},
		},
	}
}

package plant

// groupFixes returns the bugs that other systems have fixed in the group and share coordinators.
func groupFixes() []Plant {
	return []Plant{
		{
			Name: "kafka-10284", Scenario: "group-lifecycles",
			About: "the new member ID of a restarted static member is not stored, so the next coordinator fences the member",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/static.go", "Type.replaceStatic", "m.Record(rec)", ""}},
		},
		{
			Name: "kafka-13636", Scenario: "group-lifecycles",
			About: "offsets expire during a rebalance, by the subscriptions of the previous generation",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/lifecycle.go", "Group.Retention", "g.state == Stable && g.protocolType", "g.protocolType"}},
		},
		{
			Name: "redpanda-d4ad64aa", Scenario: "groups",
			About: "a loading coordinator keeps the first committed offset of each partition instead of the last",
			Edits: []Edit{{"broker/coordinator/group/replay.go", "Machine.replayOffset", "m.setOffset(g, topic, k.partition, c)", "if _, has := g.offset(topic, c.topicID, k.partition); !has {\nm.setOffset(g, topic, k.partition, c)\n}"}},
		},
		{
			// A second process joins with the same instance ID during a rebalance. Both processes then
			// have one member ID, neither is fenced, and both consume the same partitions.
			Name: "kafka-8500", Scenario: "group-protocols",
			About: "a static member that is replaced during a rebalance keeps its member ID, so its predecessor is not fenced",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/static.go", "Type.replaceStatic", "if former.join != nil {", `if g.state != Stable {
		m.rejoin(g, former, req, r, "a static member rejoined")
		return
	}
	if former.join != nil {`}},
		},
		{
			// A group becomes empty long after its last commit, and its coordinator moves. The new
			// coordinator expires the offsets immediately instead of after offsets.retention.minutes.
			Name: "kafka-10401", Scenario: "group-lifecycles",
			About: "a group's record omits when the group became empty, so the next coordinator expires its offsets early",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/records.go", "Group.Record", "CurrentStateTimestamp: g.stateSince,", "CurrentStateTimestamp: -1,"}},
		},
		{
			// A transaction commits an offset, and a later commit for the partition completes first. The
			// marker restores the older offset. Compaction keeps the newer record, so the committed
			// offset changes again when the coordinator moves.
			Name: "kafka-5247", Scenario: "group-lifecycles",
			About: "transactional offsets take effect in the order of their markers instead of their records",
			Edits: []Edit{
				{"broker/coordinator/group/commit.go", "Machine.storeCommit", "g.supersede(names[i], p.Partition, newest)", ""},
				{"broker/coordinator/group/replay.go", "Machine.replayOffset", "if g != nil {", "if g != nil && value == nil {"},
				{"broker/coordinator/group/transactions.go", "Machine.completeTxn", "g.supersede(o.topic, o.partition, o.nth)", ""},
			},
		},
		{
			// A static member restarts between the join phase and the leader's SyncGroup. The leader
			// assigns partitions to the old member ID, so no member consumes them.
			Name: "kafka-9801", Scenario: "group-protocols",
			About: "a static member that is replaced during the sync phase causes no rebalance and gets an empty assignment",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/static.go", "Type.replaceStatic", "g.updateMember(mb, r)", `g.updateMember(mb, r)
	if g.state == CompletingRebalance {
		resp := joinResponse(g, mb)
		resp.LeaderID, resp.Members = leader, nil
		m.Reply(req, resp)
		return
	}`}},
		},
		{
			// A partition returns to a member's target while the member revokes it. The coordinator then
			// records no owner, and later assigns the partition to a second member without waiting.
			Name: "kafka-16147", Scenario: "group-protocols",
			About: "a partition that returns to the member that was revoking it has no recorded owner",
			Edits: []Edit{{"broker/coordinator/group/internal/consumer/group.go", "Group.setProgress", "mb.progress = next\ng.indexProgress(mb, 1)", `revoked := mb.revoking
	mb.progress = next
	g.indexProgress(mb, 1)
	for _, p := range revoked {
		if next.assigned.contains(p.Partition) {
			delete(g.owners, p.Partition)
		}
	}`}},
		},
		{
			// After compaction, a group's offsets can precede its other records. A loading coordinator
			// creates a classic group for the offsets and rejects the other records, so all members lose
			// their partitions.
			Name: "kafka-17306", Scenario: "group-lifecycles",
			About: "a consumer group is not loaded if its offsets precede its other records",
			Edits: []Edit{
				{"broker/coordinator/group/internal/consumer/records.go", "Type.Replay", "apply(m.replayedGroup(id))", `if m.find(id) == nil && m.Groups.Find(id) != nil {
		return true, fmt.Errorf("group %q is not a consumer group", id)
	}
	apply(m.replayedGroup(id))`},
				{"broker/coordinator/group/internal/consumer/records.go", "Type.replayedGroup", "g.register()", "if m.Groups.Find(id) == nil {\ng.register()\n}"},
			},
		},
		{
			// A topic is deleted and recreated. Its consumers resume at the offsets of the old topic and skip
			// records. Kafka had no topic IDs then, so the plant also removes their comparison.
			Name: "kafka-2000", Scenario: "group-lifecycles",
			About: "committed offsets outlive their topic and apply to a new topic with the same name",
			Edits: []Edit{
				{"broker/coordinator/group/machine.go", "Machine.Deleted", `if m.names.uses(topic.Name) || len(m.txnGroups) > 0 {
			m.queue(&topicJob{topic: topic})
		}`, ""},
				{"broker/coordinator/group/offsets.go", "committed.belongsTo", "return c.topicID == id || c.topicID.IsZero() || id.IsZero()", "return true"},
			},
		},
		{
			// A client receives a member ID and never joins with it. The other members have all joined, but
			// they consume nothing until the rebalance timeout.
			Name: "kafka-7909", Scenario: "group-protocols",
			About: "the join phase does not end when the last pending member times out or leaves",
			Edits: []Edit{
				{"broker/coordinator/group/internal/classic/rebalance.go", "Type.expireSession", `if g.state == PreparingRebalance && g.allJoined() {
			m.completeJoin(g)
		}`, ""},
				{"broker/coordinator/group/internal/classic/leave.go", "Type.handleLeave", "m.maybeCompleteJoin(g)", `if len(g.members) < members {
				m.maybeCompleteJoin(g)
			}`},
			},
		},
		{
			// A former member commits after its group was deleted or has expired. The commit succeeds and
			// recreates the group with the stale offsets.
			Name: "kafka-2596", Scenario: "group-protocols",
			About: "a commit with a generation is accepted for a group that does not exist",
			Edits: []Edit{{"broker/coordinator/group/commit.go", "Machine.checkCommit", "case r.Generation < 0:", "case r.Generation < 0, !c.Transactional:"}},
		},
		{
			// A commit has oversized metadata for some of its partitions. OffsetFetch with require_stable
			// returns UNSTABLE_OFFSET_COMMIT for those partitions until they are committed again.
			Name: "kafka-16371", Scenario: "group-protocols",
			About: "an offset that is rejected for the size of its metadata stays pending",
			Edits: []Edit{
				{"broker/coordinator/group/directory.go", "group", "openTxns []txnOffsets", "openTxns []txnOffsets\npending []txnOffset"},
				{"broker/coordinator/group/commit.go", "Machine.storeCommit", "case resp.Topics[i].Partitions[j].ErrorCode != 0:", `case m.txn == nil && resp.Topics[i].Partitions[j].ErrorCode == int16(kafka.ErrOffsetMetadataTooLarge):
				g.pending = append(g.pending, txnOffset{topic: strings.Clone(names[i]), partition: p.Partition})
			case resp.Topics[i].Partitions[j].ErrorCode != 0:`},
				{"broker/coordinator/group/transactions.go", "group.supersede", "partition int32, nth uint64) {", "partition int32, nth uint64) {\ng.pending = slices.DeleteFunc(g.pending, func(o txnOffset) bool { return nth == newest && o.topic == topic && o.partition == partition })\n"},
				{"broker/coordinator/group/transactions.go", "group.stable", `if g == nil {
		return true
	}`, `if g == nil {
		return true
	}
	if slices.ContainsFunc(g.pending, func(o txnOffset) bool { return o.topic == topic && o.partition == partition }) {
		return false
	}`},
			},
		},
		{
			// A static member restarts with longer timeouts. The coordinator applies the old timeouts, so it
			// removes the member or ends the join phase too early.
			Name: "kafka-14009", Scenario: "group-protocols",
			About: "a member that rejoins keeps its previous session and rebalance timeouts",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/join.go", "Group.updateMember", "mb.update(r)", "mb.protocols = protocolsOf(r.Protocols)"}},
		},
		{
			// A producer commits offsets while the group waits for its assignment. Clients do not expect this
			// error from TxnOffsetCommit, and the Java producer treats it as fatal.
			Name: "redpanda-a666c9b4", Scenario: "group-lifecycles",
			About: "a transactional offset commit fails with REBALANCE_IN_PROGRESS during the sync phase",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/lifecycle.go", "Group.CheckCommit", "if c.Epoch < 0 && (g.state == Empty", `if c.Transactional && g.state == CompletingRebalance {
		return nil, kafka.ErrRebalanceInProgress
	}
	if c.Epoch < 0 && (g.state == Empty`}},
		},
		{
			// A member drops its regular expression and stays in the group. The target assignment still gives
			// it the matching partitions, so the other subscribers do not receive them.
			Name: "kafka-19899", Scenario: "group-protocols",
			About: "a consumer group starts no epoch when a member's regular expression becomes empty",
			Edits: []Edit{{"broker/coordinator/group/internal/consumer/update.go", "Group.apply", "case renamed, repatterned && (", `case renamed, repatterned && mb.regex != "" && (`}},
		},
		{
			// Two members hold different records of one batch, and the member with the later records closes
			// its session. Its records stay acquired until their locks expire.
			Name: "kafka-19953", Scenario: "queues",
			About: "the release of a share session's records stops at another member's record in the same batch",
			Edits: []Edit{{"broker/coordinator/share/window/acknowledge.go", "Window.ReleaseAll", `for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Acquired && r.member == member {`, `skipped := Range{-1, -1}
	for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Acquired && r.member != member {
			skipped = r.unit
		} else if r.state == state.Acquired && r.unit != skipped {`}},
		},
		{
			// A member is fenced and rejoins with its member ID and epoch 0. The coordinator fences it again
			// until its session expires.
			Name: "kafka-19233", Scenario: "group-protocols",
			About: "a known member of a streams group cannot rejoin with epoch 0",
			Edits: []Edit{{"broker/coordinator/group/internal/streams/admit.go", "group.admitJoiningMember", "h.member = known", "h.member = known\nreturn known.checkEpoch(h.MemberEpoch, h.owned)"}},
		},
		{
			// Compaction has removed the last records of a coordinator's log, and the active segment is empty.
			// The coordinator returns COORDINATOR_LOAD_IN_PROGRESS indefinitely.
			Name: "kafka-9065", Scenario: "group-lifecycles",
			About: "a coordinator's load never completes if its log ends with compacted offsets",
			Edits: []Edit{{"broker/partition/shard/loader.go", "loader.load", "if next > at {", `if n := len(batches); n > 0 && next >= j.upTo && batches[n-1].header.Count == 0 && !batches[n-1].header.HasProducer() {
			return
		}
		if next > at {`}},
		},
	}
}

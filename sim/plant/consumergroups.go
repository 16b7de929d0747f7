package plant

import "time"

// consumerGroups returns the bugs in the consumer group protocol and in the migration of groups.
func consumerGroups() []Plant {
	const dir = "broker/coordinator/group/internal/consumer/"
	by := []string{"liveness"} // this checker evaluates leftovers, which include violations of ownership
	return []Plant{
		{
			Name: "assigned-before-release", Scenario: "consumer-groups", By: by,
			About: "a member receives a partition that its previous owner has not revoked yet",
			Edits: []Edit{{dir + "reconcile.go", "Group.nextProgress", "case owner != nil && owner != mb:", "case owner != nil && owner == nil:"}},
		},
		{
			Name: "revocation-assumed", Scenario: "consumer-groups", By: by,
			About: "a heartbeat that does not list the member's partitions confirms a revocation",
			Edits: []Edit{{dir + "reconcile.go", "Group.reconcile", "mb.phase == phaseUnrevoked && c.mayInclude(mb.revoking)", "mb.phase == phaseUnrevoked && c.any(mb.revoking.contains)"}},
		},
		{
			Name: "consumer-session-never-expires", Scenario: "consumer-groups", By: by,
			About: "a dead member of a consumer group keeps its partitions",
			Edits: []Edit{{dir + "group.go", "Group.touch", "g.settings().SessionTimeout)", "1000*g.settings().SessionTimeout)"}},
		},
		{
			Name: "stale-epoch-commits", Scenario: "consumer-groups", By: by,
			About: "a commit with an old member epoch is accepted for a partition that the member has revoked",
			Edits: []Edit{{dir + "lifecycle.go", "Group.CheckCommit", "case c.Epoch == mb.epoch:", "case c.Epoch <= mb.epoch:"}},
		},
		{
			Name: "upgrade-forgets-owners", Scenario: "group-migration", Duration: 30 * time.Second, By: by,
			About: "an upgraded group treats the partitions of its classic members as free",
			Edits: []Edit{{dir + "migration.go", "Group.adopt", "assigned: grantAll(target, g.target.Epoch)}", "assigned: nil}"}},
		},
		{
			Name: "downgrade-without-rebalance", Scenario: "group-migration", Conditions: "faults=none", By: by,
			About: "a downgraded group does not reassign the partitions of the member that left",
			Edits: []Edit{{dir + "migration.go", "Group.downgradeWithout", "g.downgrade(members, leaving[0])", "g.downgrade(members, nil)"}},
		},
	}
}

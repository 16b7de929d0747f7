package scenario

// formerNames pairs the names of scenarios that were renamed or deleted with the scenarios that replace them.
// Saved runs, stored regressions and users' commands have these names, so none is ever removed or reused.
var formerNames = [...]struct{ former, current string }{
	{"asymmetric", "one-way-partitions"},
	{"attrition", "repeated-crashes"},
	{"beyond", "only-replica-corrupt"},
	{"committed-outside", "non-member-commits"},
	{"configs", "topic-config-changes"},
	{"deaf-voter", "voter-cannot-receive"},
	{"disk-lost", "compacted-disk-lost"},
	{"eligible-no-more", "outdated-elr-member"},
	{"emptied-before-it-joins", "emptied-before-isr-expansion"},
	{"emptied-under-its-name", "follower-returns-empty"},
	{"growth", "cluster-grows"},
	{"half-broken", "degraded-minority"},
	{"impolite", "bursts-during-failover"},
	{"joins-unheard", "isr-expansion-unconfirmed"},
	{"late-repeat", "retry-after-deletion"},
	{"late-repeat-begun-anew", "retry-on-restarted-log"},
	{"late-repeat-elsewhere", "retry-on-new-leader"},
	{"pause-controller", "pause-leader"},
	{"reconfigured", "reconfigure-and-reassign"},
	{"rights", "acls"},
	{"roll-power", "power-loss-after-roll"},
	{"seldom", "idle-clients"},
	{"silent-member", "member-never-syncs"},
	{"split-brain", "leader-isolated"},
	{"together", "compacted-transactions"},
	{"unclean-in-quick-turns", "alternating-unclean-leaders"},
	{"worlds", "cluster-layouts"},
}

// currentName returns the name that replaces a former name. It returns any other name unchanged.
func currentName(name string) string {
	for _, n := range formerNames {
		if n.former == name {
			return n.current
		}
	}
	return name
}

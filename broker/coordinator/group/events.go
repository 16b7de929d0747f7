package group

import "github.com/moldau/moldau/broker/coordinator/group/internal/core"

// Events of all group types. In a group of a heartbeat protocol, the generation is the group epoch.
type (
	// RebalanceStarted reports that a group's members must rejoin.
	RebalanceStarted = core.RebalanceStarted
	// GroupStable reports that a generation has received its assignment.
	GroupStable = core.GroupStable
	// GroupEmptied reports that a group has lost its last member.
	GroupEmptied = core.GroupEmptied
	// GroupDeleted reports that a group and its offsets were deleted.
	GroupDeleted = core.GroupDeleted
	// GroupMigrated reports that a group with members changed its type.
	GroupMigrated = core.GroupMigrated
	// MemberRemoved reports that a member was removed from its group.
	MemberRemoved = core.MemberRemoved
)

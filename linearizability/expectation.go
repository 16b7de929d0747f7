package linearizability

import "github.com/moldau/moldau/linearizability/history"

// Expectation is the guarantee for an acknowledged append.
type Expectation struct {
	// Kept is true if the record must exist at the end, unless an event in LostBy affected its
	// partition after the append started.
	Kept   bool
	LostBy []history.EventKind
}

// expectations lists the events that excuse a loss, by durability and acks:
//
//	         sync                          os
//	acks -1  damage, unclean               damage, unclean, power loss
//	acks  1  damage, unclean, leader       damage, unclean, leader, power loss
//	acks  0  no guarantee                  no guarantee
//
// A process kill alone excuses nothing, because the kernel keeps the written data. The fault
// injector records damage when it corrupts more data than the guarantee must survive. If the
// history records elections (Header.Elections), a power loss alone excuses only acks 1, and only
// on the leader.
var expectations = map[history.Durability]map[int16]Expectation{
	history.DurabilitySync: {
		-1: {Kept: true, LostBy: []history.EventKind{history.EventDamage, history.EventUnclean}},
		1:  {Kept: true, LostBy: []history.EventKind{history.EventDamage, history.EventUnclean, history.EventLeader}},
		0:  {},
	},
	history.DurabilityOS: {
		-1: {Kept: true, LostBy: []history.EventKind{history.EventDamage, history.EventUnclean, history.EventPowerLoss}},
		1:  {Kept: true, LostBy: []history.EventKind{history.EventDamage, history.EventUnclean, history.EventPowerLoss, history.EventLeader}},
		0:  {},
	},
}

// Expect returns the guarantee for a durability and acks setting. Consumed records and high
// watermarks always have the guarantee of acks -1, because they were committed regardless of how
// they were produced.
func Expect(d history.Durability, acks int16) Expectation { return expectations[d][acks] }

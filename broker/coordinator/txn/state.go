package txn

import (
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/partition/coord"
)

// AppendState appends an encoding of all state that determines the Machine's behavior, except for
// times. Machines with equal encodings behave identically. name returns a description of a held
// request. AppendState is meant for model checkers.
func (m *Machine) AppendState(b []byte, name func(coord.Token) string) []byte {
	for _, id := range slices.Sorted(maps.Keys(m.txns)) {
		x := m.txns[id]
		b = fmt.Appendf(b, "%s %s %d/%d last %d before %d next %d v%d %v unmarked %v marking %d again %t;", id, x.state, x.producerID, x.epoch, x.lastEpoch,
			x.previousID, x.nextID, x.version, x.partitions, x.unmarked, x.marking, x.resendAt != 0)
		for i := range x.held {
			b = append(append(b, name(x.held[i].req.Token)...), ';')
		}
	}
	return b
}

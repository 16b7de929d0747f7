package truth

import (
	"fmt"
	"slices"
)

// Completing describes the transactions whose decision is committed, but whose completion is not.
func (l *Ledger) Completing() (list []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		if p.Topic != transactionsTopic || p.opaque || p.imported || p.mayHaveLost() {
			continue
		}
		var c coordination
		c.advance(p.Topic, p.committed.last())
		for id, x := range c.Transactions { //det:ok sorted below
			if x.State == statePrepareCommit || x.State == statePrepareAbort {
				list = append(list, fmt.Sprintf("%q is in %s with the partitions %v", id, stateName(x), x.Partitions))
			}
		}
	}
	slices.Sort(list)
	return list
}

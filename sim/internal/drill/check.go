package drill

import (
	"fmt"
	"maps"
	"slices"
)

// contents is what a read_committed consumer finds in a restored cluster.
type contents struct {
	chain map[int]int    // the number of records with each value, except in the table
	table map[string]int // the last value of each key
	pairs map[int]int
}

// check compares a restored cluster with the writes. The backup began at beganMs and was stored at
// storedMs.
func (l *Ledger) check(c *contents, beganMs, storedMs int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n, w := range l.pairs {
		switch got := c.pairs[n]; {
		case got != 0 && (got != partitions || w.aborted):
			return fmt.Errorf("transaction %d has %d of %d records; aborted: %t", n, got, partitions, w.aborted)
		case got == 0 && !w.aborted && w.precedes(beganMs):
			return fmt.Errorf("transaction %d is missing, although it was committed before the backup began", n)
		case got != 0 && w.sentMs > storedMs:
			return fmt.Errorf("transaction %d began after the backup was stored", n)
		}
	}
	return l.checkChain(c, beganMs, storedMs)
}

// checkPartial checks that a partial restore point has no record more often than it was written. Package truth
// compares its logs with the history.
func (l *Ledger) checkPartial(c *contents) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range slices.Sorted(maps.Keys(c.chain)) {
		if c.chain[n] > 1 || n >= len(l.chain) {
			return fmt.Errorf("write %d of %d occurs %d times", n, len(l.chain), c.chain[n])
		}
	}
	for _, n := range slices.Sorted(maps.Keys(c.pairs)) {
		if c.pairs[n] > partitions || n >= len(l.pairs) {
			return fmt.Errorf("transaction %d of %d has %d records", n, len(l.pairs), c.pairs[n])
		}
	}
	return nil
}

func (w *write) precedes(ms int64) bool { return w.ackedMs != 0 && w.ackedMs < ms }

// checkChain looks for a prefix of the chain that equals the contents.
func (l *Ledger) checkChain(c *contents, beganMs, storedMs int64) error {
	table, found := map[string]int{}, 0
	for n := 0; ; n++ {
		last := n == len(l.chain)
		if found == len(c.chain) && maps.Equal(table, c.table) && (last || !l.chain[n].precedes(beganMs)) {
			return nil
		}
		if last || l.chain[n].sentMs > storedMs {
			return fmt.Errorf("no prefix of the %d writes before the backup was stored gives %d records and the table %v", n, len(c.chain), c.table)
		}
		switch w := l.chain[n]; {
		case w.tombstone:
			delete(table, w.key)
		case w.topic == tableTopic:
			table[w.key] = n
		case c.chain[n] == 1:
			found++
		default:
			return fmt.Errorf("write %d to %s occurs %d times, but the backup has %d later records and the table %v instead of %v; acknowledged before the backup: %t",
				n, w.topic, c.chain[n], len(c.chain)-found, c.table, table, w.precedes(beganMs))
		}
	}
}

package txn

import (
	"strconv"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// Inspect describes the transactional IDs to a simulator.
func (m *Machine) Inspect() probe.Coordinator {
	all := make(map[string]probe.Transaction, len(m.txns))
	for id, x := range m.txns { //det:ok fills a map
		t := probe.Transaction{
			State: int8(x.state), Producer: x.producerID, Previous: x.previousID, Next: x.nextID, Epoch: x.epoch, TimeoutMs: x.timeout, StartMs: x.startMs,
		}
		for _, p := range x.partitions {
			t.Partitions = append(t.Partitions, p.topic+"-"+strconv.Itoa(int(p.index)))
		}
		all[id] = t
	}
	return probe.Coordinator{Transactions: all}
}

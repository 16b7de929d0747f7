package shard

import "github.com/moldau/moldau/broker/metadata/metarecord"

// Ends returns the log end of each open replica.
func (m *Manager) Ends() (ends []metarecord.PartitionEnd) {
	for h, status := range Statuses(m.InOrder()) {
		ends = append(ends, metarecord.End(h.ID, status.LastEpoch, status.LEO))
	}
	return ends
}

package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// restore bootstraps the cluster from a backup. abort ends the transaction of an earlier attempt,
// or is empty. The result may be split after abort, like a transaction.
func (m *Machine) restore(abort []metarecord.Record) []metarecord.Record {
	abort = m.commit(abort)
	return slices.Concat(abort, m.commit(slices.Clone(m.cfg.Restored)))
}

// RestoredEpochStep divides the leader epoch of a restored partition until its first election.
const RestoredEpochStep = 1 << 20

// IDJump is the distance by which a restore or a recovery advances producer IDs and metadata
// offsets. The lost metadata may have used more of them, and clients and brokers remember those.
const IDJump = 1 << 32

// JumpEpoch is like IDJump for an epoch. It returns the next multiple of RestoredEpochStep that is
// more than that step above epoch.
func JumpEpoch(epoch int32) int32 {
	return (max(epoch, 0)/RestoredEpochStep + 2) * RestoredEpochStep
}

// awaitsDownload reports whether a restored partition has not had a leader yet. Only its eligible
// leader receives the records. That replica must stay eligible when its broker first registers, and
// an automatic unclean election would lose all records.
func (c *change) awaitsDownload() bool {
	return c.p.Leader == metaimage.NoLeader && len(c.elr) > 0 && c.p.LeaderEpoch > 0 && c.p.LeaderEpoch%RestoredEpochStep == 0
}

package cleaner

import "github.com/moldau/moldau/internal/base/waits"

// slowestPeer is the replica with the lowest cleaned offset.
type slowestPeer struct {
	cause   waits.Cause
	cleaned int64
}

// holding returns why the tombstone or marker at an offset cannot expire. The Cause is empty if the offset
// is 0, or if no other replica is the reason.
func (p slowestPeer) holding(offset int64) waits.Cause {
	if offset == 0 || p.cleaned > offset {
		return waits.Cause{}
	}
	return p.cause
}

// publishHeld reports the logs whose tombstones wait for another replica.
func (c *Cleaner) publishHeld(all []*candidate) {
	var causes []waits.Cause
	for _, x := range all {
		cause := x.state.slowest.holding(x.state.heldAt)
		if cause.Reason != "" && !x.log.Away { // the cleaner does not ask its peers while a replica is out of sync
			cause.Topic = x.log.Partition.Topic()
			causes = append(causes, cause)
		}
	}
	c.cfg.Waits.Publish(c, causes...)
}

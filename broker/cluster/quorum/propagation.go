package quorum

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// waitsForBrokers reports whether the response to req must wait until every unfenced broker has the
// change. ACLs and credentials are then in force on all brokers when the change is acknowledged.
func waitsForBrokers(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest, *kmsg.AlterUserSCRAMCredentialsRequest:
		return true
	case *kmsg.CreateDelegationTokenRequest, *kmsg.RenewDelegationTokenRequest, *kmsg.ExpireDelegationTokenRequest:
		return true
	}
	return false
}

// releasePropagated sends the replies whose records every unfenced broker has, as shown by its
// fetch offset. A broker that stops fetching is soon fenced and no longer delays them.
func (l *loop) releasePropagated() {
	if l.leadership == nil || len(l.leadership.propagating) == 0 {
		return
	}
	least := l.leastFollowed()
	kept := l.leadership.propagating[:0]
	for _, w := range l.leadership.propagating {
		if w.after < least {
			w.reply(w.resp)
		} else {
			kept = append(kept, w)
		}
	}
	clear(l.leadership.propagating[len(kept):])
	l.leadership.propagating = kept
}

// leastFollowed returns the offset up to which all unfenced brokers have the metadata. A broker counts
// until its fencing is committed, because the next controller may not have that record.
func (l *loop) leastFollowed() int64 {
	ends := map[int32]int64{}
	for key, o := range l.observers { //det:ok takes the maximum per node
		ends[key.node] = max(ends[key.node], o.end)
	}
	least := l.feed.next
	for _, img := range [...]*metaimage.Image{l.cfg.Holder.Load(), l.machine.Image()} {
		for id, b := range img.Brokers() {
			if !b.Fenced {
				least = min(least, ends[id])
			}
		}
	}
	return least
}

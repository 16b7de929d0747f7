package causes

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the causes that are in the sessions and the acquisition locks of share groups.

// ackRenew is the acknowledgement type that extends a lock.
const ackRenew = 4

// inShareSession reports whether an exchange is between the same member and the same node.
func (f *failure) inShareSession(x *exchange) bool {
	return x.is(shareAPIs...) && x.node == f.node && x.asked.member == f.member
}

func (x *exchange) sessionEpoch() int64 { return x.asked.number("ShareSessionEpoch") }

// shareSessionBroken holds unless the request continues a session on the connection that opened it.
func shareSessionBroken(f *failure) bool {
	before := f.last(f.byGroup[f.group], f.inShareSession)
	return before == nil || before.conn != f.conn || before.got.number("ErrorCode") != 0 || before.sessionEpoch() < 0 ||
		f.sessionEpoch() >= 0 && f.sessionEpoch() != before.sessionEpoch()+1 || f.since(before.at, f.byGroup[f.group], f.inShareSession)
}

// covering returns the item of a list that is a range with an offset of the failure's partition.
func (f *failure) covering(items []item, offset int64) (item, bool) {
	for _, it := range items {
		if it.same(f.part) && it.number("FirstOffset") <= offset && offset <= it.number("LastOffset") {
			return it, true
		}
	}
	return item{}, false
}

// acknowledges reports whether a condition holds for an offset that the request acknowledges.
func (f *failure) acknowledges(holds func(offset int64) bool) bool {
	for _, it := range f.requested {
		for offset := max(0, it.number("FirstOffset")); it.same(f.part) && offset <= it.number("LastOffset"); offset++ {
			if holds(offset) {
				return true
			}
		}
	}
	return false
}

// notHeld holds if the member may not hold one of the records that it acknowledges.
func notHeld(f *failure) bool {
	return f.acknowledges(func(offset int64) bool { return !f.holds(offset) })
}

// acknowledgesOldEpoch holds if the member has acquired one of the records in an earlier leader epoch of the replica.
func acknowledgesOldEpoch(f *failure) bool {
	return f.acknowledges(func(offset int64) bool {
		acquired := f.acquisition(offset)
		return acquired != nil && f.epochAt(f.node, f.part, acquired.sent) < f.epochAt(f.node, f.part, f.at)
	})
}

// acquisition returns the exchange in which the member has last acquired a record, or nil.
func (f *failure) acquisition(offset int64) *exchange {
	return f.last(f.byGroup[f.group], func(x *exchange) bool {
		if x.key != kmsg.ShareFetch || x.asked.member != f.member {
			return false
		}
		_, ok := f.covering(f.itemsOf(x.resp, x.asked.subject), offset)
		return ok
	})
}

// holds reports whether the member certainly has the lock of a record.
func (f *failure) holds(offset int64) bool {
	acquired := f.acquisition(offset)
	if acquired == nil || acquired.conn != f.conn || f.movedSince(f.part, acquired.sent-settle) {
		return false
	}
	locked := acquired.sent
	released := f.since(acquired.at, f.byGroup[f.group], func(x *exchange) bool {
		if !f.inShareSession(x) {
			return x.is(kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets) || x.leaves() && x.asked.member == f.member
		}
		ack, named := f.covering(x.requested, offset)
		if named && x.okFor(f.part) && slices.Equal(ack.field("AcknowledgeTypes").Interface().([]int8), []int8{ackRenew}) {
			locked = x.sent
			return false
		}
		return named || x.sessionEpoch() <= 0 || !x.okFor(f.part)
	})
	return !released && !f.elapsed(locked, f.groupSetting("share.record.lock.duration.ms", 30_000)) &&
		!f.replicaWas(func(s state) bool { return offset < s.Start })
}

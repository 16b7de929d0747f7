package watch

// rateHoldMsMax is the longest time for which a group without a new commit keeps its rate.
const rateHoldMsMax = 5 * 60 * 1000

// commitRate measures how fast a group consumes one partition. A group may commit less often than the
// watcher polls, so the rate covers the time between two commits, and holds until the next is overdue.
type commitRate struct {
	perSecond float64
	offset    int64 // the committed offset
	since     int64 // the poll that first saw offset, or the last poll without unread records; 0 if unknown
	overdue   int64 // the time after which the group counts as stalled
}

// next returns the rate after a poll at the time now, in milliseconds.
func (r commitRate) next(committed, lag, now int64) commitRate {
	switch {
	case r.since == 0 || committed < r.offset, r.offset < 0 && committed >= 0:
		return commitRate{offset: committed, since: now}
	case committed > r.offset:
		elapsed := max(now-r.since, 1)
		return commitRate{perSecond: float64(committed-r.offset) * 1000 / float64(elapsed), offset: committed, since: now, overdue: now + min(2*elapsed, rateHoldMsMax)}
	case lag == 0:
		return commitRate{offset: committed, since: now}
	case now > r.overdue:
		r.perSecond = 0
	}
	return r
}

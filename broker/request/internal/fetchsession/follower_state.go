package fetchsession

// flow is the state that decides whether the leader may send a partition's records. The package comment has the
// diagram.
type flow uint8

const (
	// flowSuspended is a partition that the responses omit until the follower requests it. It is also the state
	// of a vacant index in the session.
	flowSuspended flow = iota
	// flowRequested is a partition whose request has received no records, error or diverging epoch. The next
	// records start at the request's offset. Responses that have only offsets leave it in this state.
	flowRequested
	// flowStreaming is a partition that the leader continues without requests. The next records start at the
	// stream's cursor. FollowerPart.stream is set only in this state.
	flowStreaming
)

// request enters flowRequested from any state. A follower that requests a partition has given up its stream.
func (p *FollowerPart) request(a *Requested) {
	p.flow = flowRequested
	p.stream = stream{}
	p.Request = *a
}

// startStream leads from flowRequested to flowStreaming.
func (p *FollowerPart) startStream(id uint64) {
	p.flow = flowStreaming
	p.stream.id = id
}

// endStream leads from flowStreaming to flowSuspended. The follower may have dropped the offsets in the stream's
// responses, so they do not count as delivered.
func (p *FollowerPart) endStream() {
	p.flow = flowSuspended
	p.stream = stream{}
	p.delivery.record(false)
}

// suspend leads from flowRequested to flowSuspended.
func (p *FollowerPart) suspend() { p.flow = flowSuspended }

// delivery is what the leader has sent for the offset and the leader epoch of a partition's request.
//
//	firstPending ─ record ─► firstSent ─ repeat ─► repeatPending ─ record ─► repeatSent
//	                                                     ▲───────── repeat ───────┘
//
// A request for another offset or epoch leads from any state to firstPending.
type delivery uint8

const (
	// firstPending means that the request is the first for its records, and has received none.
	firstPending delivery = iota
	// firstSent means that the records were sent once. A follower that then requests other records has applied
	// that response, including its high watermark.
	firstSent
	// repeatPending means that the follower has requested records again that it was sent.
	repeatPending
	// repeatSent means that the records were sent again. The follower discards one of the responses.
	repeatSent
)

// record follows a read. sent reports whether the response has records.
func (d *delivery) record(sent bool) {
	repeated := *d == repeatPending || *d == repeatSent
	switch {
	case repeated && sent:
		*d = repeatSent
	case repeated:
		*d = repeatPending
	case sent:
		*d = firstSent
	default:
		*d = firstPending
	}
}

// repeat follows a request for the same records. It reports whether they had been sent.
func (d *delivery) repeat() bool {
	if *d == firstPending || *d == repeatPending {
		return false
	}
	*d = repeatPending
	return true
}

// turn tells which of the session's lists contain a partition, so that no list contains it twice. A partition
// with the zero value waits for a request or for a change in its shard.
type turn uint8

const (
	// turnQueued is a partition in Follower.dirty, which the next shard query includes.
	turnQueued turn = 1
	// turnHeld is a partition in Follower.held, which waits for the replication throttle.
	turnHeld turn = 2
	// turnHeldAndQueued is a held partition that has changed. The throttle is checked again before the query.
	turnHeldAndQueued = turnHeld | turnQueued
)

func (t turn) queued() bool { return t == turnQueued || t == turnHeldAndQueued }
func (t turn) held() bool   { return t == turnHeld || t == turnHeldAndQueued }

func (t *turn) enqueue() { *t |= turnQueued }
func (t *turn) dequeue() { *t &^= turnQueued }
func (t *turn) hold()    { *t |= turnHeld }
func (t *turn) release() { *t &^= turnHeld }

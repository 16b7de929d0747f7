package history

// Progress tracks whether a client makes progress in its main activity. A producer makes progress
// with an acknowledged append, regardless of its reads. A consumer makes progress with a read. Any
// other client makes progress with any successful response. The zero value is a client that has
// done nothing.
type Progress struct {
	// Invocation time plus 1 of the latest attempted operation and of the latest successful
	// operation of each kind.
	triedAppend, triedRead, appended, read, other int64
}

// Take records a completed operation. Operations must be passed in the order of their return times.
func (p *Progress) Take(op *Op) {
	switch {
	case op.Produce != nil && op.Produce.Acks != 0:
		p.triedAppend = max(p.triedAppend, op.Invoke+1)
	case op.Kind == KindFetch, op.Kind == KindPoll:
		p.triedRead = max(p.triedRead, op.Invoke+1)
	case op.Kind == KindAssign && op.OK() && len(op.Group.Partitions) == 0:
		p.triedAppend = 0 // a member without input has nothing to append
	case op.Kind == KindLeaveGroup:
		p.triedRead = 0 // a client that has left its group has nothing to read
	}
	if !op.OK() || op.Kind == KindSeek {
		return // a seek sends no request
	}
	began := op.Invoke + 1
	switch {
	case op.Produce != nil:
		p.appended = max(p.appended, began)
	case op.Read != nil && op.idle():
	case op.Read != nil, op.Kind == KindAssign && len(op.Group.Partitions) == 0: // a member that has nothing to read
		p.read = max(p.read, began)
	}
	p.other = max(p.other, began)
}

// Since reports whether the client has made progress since the true time at, in the activity that
// it has attempted since then. Only operations that started at or after that time count.
func (p *Progress) Since(at int64) bool {
	switch {
	case p.triedAppend > at:
		return p.appended > at
	case p.triedRead > at:
		return p.read > at
	}
	return p.other > at
}

// idle reports whether a successful read made no progress: it returned no records although its
// position was below the high watermark, and it did not pass over compacted or aborted batches.
func (o *Op) idle() bool {
	return len(o.Read.Records) == 0 && o.Read.Position >= 0 && o.Read.Position < o.Read.HighWatermark && o.Read.Next <= o.Read.Position
}

package simfs

import "slices"

// everything is past the end of every file.
const everything = 1 << 62

// span is a byte range that is unsynced or was damaged by one kind of fault.
type span struct {
	kind     Kind
	off, end int64
}

// account is the ledger entry of one file.
type account struct {
	damaged  []span // in the order of the damage
	unsynced []span // sorted and not adjacent
}

// ledger holds the accounts by file id. The disk's mu guards it.
type ledger map[uint64]*account

func (l ledger) account(id uint64) *account {
	a := l[id]
	if a == nil {
		a = &account{}
		l[id] = a
	}
	return a
}

// wrote records bytes that the process wrote or truncated and has not synced.
func (l ledger) wrote(id uint64, off, n int64) {
	a := l.account(id)
	fresh := span{off: off, end: off + n}
	if last := len(a.unsynced) - 1; last >= 0 && a.unsynced[last].end == off {
		a.unsynced[last].end = fresh.end // the usual append
		return
	}
	var rest []span
	for _, s := range a.unsynced {
		if s.end < fresh.off || s.off > fresh.end {
			rest = append(rest, s)
		} else {
			fresh.off, fresh.end = min(fresh.off, s.off), max(fresh.end, s.end)
		}
	}
	at, _ := slices.BinarySearchFunc(rest, fresh.off, func(s span, off int64) int { return int(s.off>>1 - off>>1) })
	a.unsynced = slices.Insert(rest, at, fresh)
}

// without returns list minus the range [off, end).
func without(list []span, off, end int64) (left []span) {
	for _, s := range list {
		if s.end <= off || s.off >= end {
			left = append(left, s)
			continue
		}
		if s.off < off {
			left = append(left, span{s.kind, s.off, off})
		}
		if s.end > end {
			left = append(left, span{s.kind, end, s.end})
		}
	}
	return left
}

// synced records that the written bytes in [off, end) are on disk, which repairs the damage that they
// overwrote.
func (l ledger) synced(id uint64, off, end int64) {
	a := l[id]
	if a == nil {
		return
	}
	for _, u := range a.unsynced {
		if u.off < end && u.end > off {
			a.damaged = without(a.damaged, max(u.off, off), min(u.end, end))
		}
	}
	a.unsynced = without(a.unsynced, off, end)
	if len(a.damaged) == 0 && len(a.unsynced) == 0 {
		delete(l, id)
	}
}

// dropped records that the written bytes will never reach the disk, although they can still be
// read.
func (l ledger) dropped(id uint64, kind Kind) {
	if a := l[id]; a != nil {
		for _, u := range a.unsynced {
			a.damaged = append(a.damaged, span{kind, u.off, u.end})
		}
		a.unsynced = nil
	}
}

// damaged records damage that no sync of earlier writes repairs.
func (l ledger) damaged(id uint64, kind Kind, off, n int64) {
	if n > 0 {
		a := l.account(id)
		a.unsynced = without(a.unsynced, off, off+n)
		a.damaged = append(a.damaged, span{kind, off, off + n})
	}
}

// forgetUnsynced handles a power loss. Unsynced writes may not have reached the disk, so they
// repair nothing.
func (l ledger) forgetUnsynced() {
	for id, a := range l { //det:ok accounts are independent
		a.unsynced = nil
		if len(a.damaged) == 0 {
			delete(l, id)
		}
	}
}

// keep drops the accounts of removed files. Only live incarnations can have such files open.
func (l ledger) keep(files map[uint64]bool) {
	for id := range l { //det:ok accounts are independent
		if !files[id] {
			delete(l, id)
		}
	}
}

// note updates the ledger, unless the incarnation has crashed and its contents are no longer
// visible.
func (fsys *FS) note(change func(l ledger)) {
	d := fsys.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.inner == fsys.inner {
		change(d.ledger)
	}
}

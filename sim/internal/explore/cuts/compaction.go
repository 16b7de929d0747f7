package cuts

import "fmt"

// The bugs of the Compaction model.
const (
	ContinueCleanedLog Bug = "a copy is continued with records that the cleaner has thinned out"
	IgnoreCleaning     Bug = "a full copy counts although the log was cleaned after the hold"
)

// update is a record of a compacted log.
type update struct {
	key       uint8
	tombstone bool
}

const (
	updates = 4
	keys    = 2
)

// compactionState is a state of the Compaction model. Sets of offsets are bit masks.
type compactionState struct {
	bug    Bug
	script [updates]update

	end, present uint8 // the leader's log

	// The upload in progress copies the offsets from next to noted into draft.
	uploading, full bool
	thinned         bool // the upload has passed a removed record
	cleaned         bool // the log was cleaned since the hold
	next, noted     uint8
	draft           uint8

	copyEnd, copied uint8 // the newest cut
}

// Compaction explores every log of four updates and tombstones for two keys. The cleaner removes
// records at any time, also between two reads of an upload.
func Compaction(bug Bug) Result {
	var initial []compactionState
	for n := range 1 << (2 * updates) {
		s := compactionState{bug: bug}
		for i := range s.script {
			s.script[i] = update{key: uint8(n >> (2 * i) & 1), tombstone: n>>(2*i)&2 != 0}
		}
		initial = append(initial, s)
	}
	return search(initial...)
}

// removable reports whether the cleaner may remove a record. A later record has replaced it, or it
// is a tombstone. In both cases the earlier records of its key are removed first.
func (s compactionState) removable(offset uint8) bool {
	replaced := false
	for i := range s.end {
		if s.present&(1<<i) != 0 && s.script[i].key == s.script[offset].key {
			if i < offset {
				return false
			}
			replaced = replaced || i > offset
		}
	}
	return s.present&(1<<offset) != 0 && (replaced || s.script[offset].tombstone)
}

func (s compactionState) steps(next func(string, compactionState)) {
	if n := s; s.end < updates {
		n.end, n.present = s.end+1, s.present|1<<s.end
		next("append", n)
	}
	for offset := range s.end {
		if n := s; s.removable(offset) {
			n.present, n.cleaned = s.present&^(1<<offset), s.uploading
			next(fmt.Sprintf("the cleaner removes offset %d", offset), n)
		}
	}
	n, idle := s, compactionState{bug: s.bug, script: s.script, end: s.end, present: s.present, copyEnd: s.copyEnd, copied: s.copied}
	switch present := s.present & (1 << s.next); {
	case !s.uploading:
		n.uploading, n.full, n.next, n.noted, n.draft = true, s.copyEnd == 0, s.copyEnd, s.end, s.copied
		next("hold", n)
	case s.next == s.noted && s.thinned && s.full && s.cleaned && s.bug != IgnoreCleaning:
		next("the upload fails", idle)
	case s.next == s.noted:
		idle.copyEnd, idle.copied = s.noted, s.draft
		next("commit", idle)
	case present == 0 && !s.full && s.bug != ContinueCleanedLog:
		n.full, n.next, n.draft = true, 0, 0
		next("the upload restarts at the log start", n)
	default:
		n.next, n.draft, n.thinned = s.next+1, s.draft|present, s.thinned || present == 0
		next("read one offset", n)
	}
}

// values returns the offset of each key's value in a set of offsets below end, or -1.
func (s compactionState) values(set, end uint8) [keys]int {
	values := [keys]int{-1, -1}
	for i, u := range s.script[:end] {
		if set&(1<<i) == 0 {
			continue
		}
		if values[u.key] = i; u.tombstone {
			values[u.key] = -1
		}
	}
	return values
}

func (s compactionState) check() (bool, string) {
	if got, want := s.values(s.copied, s.copyEnd), s.values(1<<updates-1, s.copyEnd); got != want {
		return true, fmt.Sprintf("the keys have the values at the offsets %v instead of %v", got, want)
	}
	return s.copyEnd > 0, ""
}

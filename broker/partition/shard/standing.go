package shard

import "github.com/moldau/moldau/broker/partition/replica"

// A standing watch lets a fetch session skip a partition that the consumer has read to its end. Unlike other
// watches, it outlives its fetch. When the result changes, the shard reports the partition's key to the
// session's FetchWait. The watch then continues as an ordinary one, for the session's latest fetch.

// standing is the result that a standing watch vouches for. The zero value belongs to an ordinary watch.
type standing struct {
	key                     any
	highWatermark, logStart int64
}

// standingFor returns the standing watch that the result of a part permits, or the zero value.
func standingFor(p *FetchPart) standing {
	if p.Key == nil || !atEnd(&p.Ask, &p.Answer) {
		return standing{}
	}
	return standing{key: p.Key, highWatermark: p.Answer.HighWatermark, logStart: p.Answer.LogStart}
}

// atEnd reports whether a result has nothing but offsets, and stays so until the replica advances.
// A redirect is excluded, because it depends on a follower's position.
func atEnd(ask *replica.Fetch, a *replica.FetchAnswer) bool {
	end := a.HighWatermark
	if ask.ReadCommitted {
		end = a.LastStable
	}
	return ask.Offset >= end && !ask.Elsewhere && !a.EndsWait()
}

// holds reports whether a standing watch still vouches for a result.
func (w *watcher) holds(a *replica.FetchAnswer) bool {
	return atEnd(&w.ask, a) && a.HighWatermark == w.standing.highWatermark && a.LogStart == w.standing.logStart
}

// endStanding reports the key of a standing watch, and makes the watch an ordinary one.
func (w *watcher) endStanding() {
	if w.standing.key == nil {
		return
	}
	w.wait.mu.Lock()
	w.wait.changed = append(w.wait.changed, w.standing.key)
	w.wait.mu.Unlock()
	w.standing = standing{}
	w.use = w.wait.use.Load() // after the report, so that Arm sees either the key or the growth
}

// Changed calls take with the keys of the standing watches that have ended since the previous call. The
// caller must query their partitions again. A key may be outdated, and may appear twice.
func (w *FetchWait) Changed(take func(key any)) {
	w.mu.Lock()
	keys := w.changed
	w.changed = w.spare
	w.mu.Unlock()
	for _, key := range keys {
		take(key)
	}
	clear(keys)
	w.spare = keys[:0]
}

func (w *FetchWait) hasChanged() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.changed) > 0
}

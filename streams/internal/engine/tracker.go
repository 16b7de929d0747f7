package engine

import (
	"math"
	"slices"
)

// Position is the progress of an application in one partition. Next and Watermarks must be read
// before End, for all partitions of one step.
type Position struct {
	Next       int64 // the offset after the processed records; negative before the first record
	Watermarks Watermarks
	End        int64 // the high watermark of the partition, which includes open transactions
	Gap        bool  // the partition has no records from Next to End
}

func (p Position) drained() bool { return p.Gap || max(0, p.Next) >= p.End }

// promise returns a promise that applies once the partition is processed to its end.
func (p Position) promise(w Watermarks) Promise {
	if p.drained() {
		return Promise{p.Next, w}
	}
	return Promise{p.End, w}
}

// Promise raises the watermarks of an input once its records before Offset are processed.
type Promise struct {
	Offset     int64
	Watermarks Watermarks
}

// Progress is what tasks must know about the other tasks of their application.
type Progress struct {
	Promises map[string][]Promise // by topic and partition
	// LimitMs is the event time up to which an input may run freely.
	LimitMs int64
}

// Tracker computes the watermarks that a task cannot derive from its own records. It is a state
// machine, and any number of trackers may observe one application.
//
// An idle partition is not ignored, as it is in Flink. Its watermark is raised to a time that other
// partitions had reached while it was seen to be silent. If it then gets a backlog, for example
// during an outage of the application, it holds back the watermark again.
type Tracker struct {
	plan     *Plan
	idleMs   int64
	silences map[string][]silence
}

// silence is how long a partition has been processed to its end.
type silence struct {
	end    int64
	since  int64 // -1 while there are unprocessed records
	active bool  // the tracker has seen the partition get or have records
}

// NewTracker returns a tracker for which a partition is idle after idleMs without records.
func NewTracker(plan *Plan, idleMs int64) *Tracker {
	return &Tracker{plan, idleMs, map[string][]silence{}}
}

// Tracked returns the sources whose positions a Tracker needs.
func (p *Plan) Tracked() (sources []*Source) {
	for _, sub := range p.Subs {
		for _, s := range sub.Sources {
			if s.Tracked[Firm] || s.Tracked[Prompt] {
				sources = append(sources, s)
			}
		}
	}
	return sources
}

// Step returns the progress for the positions of the tracked sources. now is a wall-clock time.
func (k *Tracker) Step(now int64, positions map[string][]Position) *Progress {
	progress := k.Forward(positions, math.MaxInt64)
	inputs := slices.DeleteFunc(k.plan.Tracked(), func(s *Source) bool { return s.Internal })
	firm, slowest, fastest := int64(math.MaxInt64), int64(math.MaxInt64), unknown()
	for _, s := range inputs {
		for i, p := range positions[s.Topic] {
			quiet := k.listen(s.Topic, i, p, now)
			fastest[Prompt] = max(fastest[Prompt], p.Watermarks[Prompt], p.Watermarks[Firm]) // see atRecord
			if s.Tracked[Firm] {
				fastest[Firm] = max(fastest[Firm], p.Watermarks[Firm])
			}
			switch {
			case s.Tracked[Firm] && !k.idle(quiet, now):
				firm = min(firm, p.Watermarks[Firm])
				if quiet.active { // otherwise an unused partition would delay every start
					slowest = min(slowest, p.Watermarks[Firm])
				}
			case !p.drained():
				slowest = min(slowest, p.Watermarks[Prompt])
			}
		}
	}
	if slowest < math.MaxInt64 { // a partition that is not idle may have been silent for that long
		progress.LimitMs = slowest + 2*k.idleMs
	}
	for _, s := range inputs {
		for i, p := range positions[s.Topic] {
			w := unknown()
			if s.Tracked[Firm] && k.idle(k.silences[s.Topic][i], now) {
				w[Firm] = min(firm, fastest[Firm])
			}
			if s.Tracked[Prompt] {
				w[Prompt] = fastest[Prompt]
			}
			progress.Promises[s.Topic] = append(progress.Promises[s.Topic], p.promise(w))
		}
	}
	return progress
}

func (k *Tracker) idle(s silence, now int64) bool { return s.since >= 0 && now-s.since >= k.idleMs }

// listen updates the silence of a partition.
func (k *Tracker) listen(topic string, partition int, p Position, now int64) silence {
	if partition == len(k.silences[topic]) {
		k.silences[topic] = append(k.silences[topic], silence{end: p.End, since: -1})
	}
	s := &k.silences[topic][partition]
	if s.end != p.End || !p.drained() {
		*s = silence{end: p.End, since: -1, active: true}
	}
	if s.since < 0 && p.drained() {
		s.since = now
	}
	return *s
}

// Forward returns only the promises for internal topics, so it needs no End of other topics. A task
// writes its output before it records a watermark. An internal topic therefore has, before its End,
// all records that precede the smallest watermark of its writers.
func (k *Tracker) Forward(positions map[string][]Position, limitMs int64) *Progress {
	progress, tracked := &Progress{map[string][]Promise{}, limitMs}, k.plan.Tracked()
	for _, s := range tracked {
		if !s.Internal {
			continue
		}
		w := unknown()
		for _, lane := range []Lane{Firm, Prompt} {
			if s.Tracked[lane] {
				w[lane] = smallest(tracked, s.Feeds, lane, positions)
			}
		}
		for _, p := range positions[s.Topic] {
			progress.Promises[s.Topic] = append(progress.Promises[s.Topic], p.promise(w))
		}
	}
	return progress
}

// smallest returns the smallest watermark of the dependencies in all their partitions.
func smallest(sources []*Source, dependencies []Dependency, lane Lane, positions map[string][]Position) int64 {
	least := int64(math.MaxInt64)
	for _, d := range dependencies {
		for _, s := range sources {
			if s.ID != d.Source {
				continue
			}
			for _, p := range positions[s.Topic] {
				least = min(least, p.Watermarks[max(lane, d.Lane)]-d.LagMs)
			}
		}
	}
	if least == math.MaxInt64 { // no topic matches a pattern
		return -1
	}
	return max(-1, least)
}

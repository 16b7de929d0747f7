package aim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/internal/simhook/yield"
	"github.com/moldau/moldau/sim/internal/world"
)

// job identifies a background job by its kind and its data.
type job struct {
	kind      yield.Kind
	node      *world.Node
	topic     [16]byte // zero for all topics
	partition int32    // or yield.All
}

// usesStore reports whether the job works on the object store.
func (j job) usesStore() bool {
	switch j.kind {
	case yield.Upload, yield.RemoteRead, yield.RemoteDeletion, yield.BackupCopy, yield.BackupCut, yield.BackupCheck, yield.BackupExpiry:
		return true
	}
	return false
}

// changesData reports whether the job may change a log or the object store.
func (j job) changesData() bool {
	return j.kind != yield.Load && j.kind != yield.Scrub && j.kind != yield.RemoteRead && j.kind != yield.BackupCheck
}

// conflicts reports whether two jobs work on the same data, and at least one of them changes it. A
// repair reads the replicas of other nodes.
func (j job) conflicts(other job) bool {
	topic := j.topic == other.topic || j.topic == [16]byte{} || other.topic == [16]byte{}
	partition := j.partition == other.partition || j.partition == yield.All || other.partition == yield.All
	place := j.node == other.node || j.usesStore() && other.usesStore() || j.kind == yield.Repair || other.kind == yield.Repair
	return topic && partition && place && (j.changesData() || other.changesData())
}

// jobs tracks the background jobs of all nodes. Only a guest reports jobs. It has one thread and never
// preempts a goroutine, so this state needs no lock.
type jobs struct {
	kinds  []yield.Kind       // of the jobs that could have been paused so far
	points map[yield.Kind]int // the number of yield points in the latest job of a kind that was followed to its end
	ended  []job              // without duplicates
	pauses []*pause           // the rounds in progress
	// followed holds the rounds whose jobs are running. A job is followed after its pause too, to count its points.
	followed []*pause
}

// pause is a round that waits for a job, follows it to a yield point, and then waits for its rivals.
type pause struct {
	kind    yield.Kind // the kind to pause
	anyFrom time.Time  // the time from which any kind is accepted
	share   float64    // the part of the job that runs before the pause

	job    job
	inside func() bool // reports whether the caller works on the job; nil unless a job is followed
	passed int         // the job's yield points so far
	point  string      // where the job is paused, or ""

	rival  yield.Kind // the kind to wait for, or "" for any
	needed int        // the number of such rivals that must still end
	rivals []job      // the conflicting jobs that have ended during the pause

	caught, overtaken, resumed chan struct{}
}

// pointsGuess is the assumed number of yield points in a job of a new kind.
const pointsGuess = 8

// enter adds a round. All kinds of jobs have the same chance, however often they run.
func (js *jobs) enter(draw *rand.Rand, now time.Time) *pause {
	p := &pause{
		kind: yield.Load, anyFrom: now.Add(windowMax), share: draw.Float64(), needed: 1 + draw.IntN(2)*draw.IntN(4),
		caught: make(chan struct{}), overtaken: make(chan struct{}), resumed: make(chan struct{}),
	}
	if i := draw.IntN(len(js.kinds) + 1); i < len(js.kinds) {
		p.kind = js.kinds[i]
	}
	js.pauses = append(js.pauses, p)
	return p
}

// leave removes a round, and lets its job continue.
func (js *jobs) leave(p *pause) {
	js.pauses = slices.DeleteFunc(js.pauses, func(other *pause) bool { return other == p })
	close(p.resumed)
}

// begin returns the round that follows a job, or nil. fork is like mark.Fork.
func (js *jobs) begin(j job, now time.Time, fork func() func() bool) *pause {
	first := !slices.Contains(js.kinds, j.kind)
	if first {
		js.kinds = append(js.kinds, j.kind)
	}
	for _, p := range js.pauses {
		if p.inside == nil && p.point == "" && (first || p.kind == j.kind || !now.Before(p.anyFrom)) {
			p.job, p.passed, p.inside = j, 0, fork()
			js.followed = append(js.followed, p)
			return p
		}
	}
	return nil
}

// following returns the round that follows the job of the calling goroutine, or nil.
func (js *jobs) following() *pause {
	for _, p := range js.followed {
		if p.inside() {
			return p
		}
	}
	return nil
}

// pass counts a yield point of a followed job, and reports whether the job must pause there.
func (js *jobs) pass(p *pause, point string) bool {
	points, known := js.points[p.job.kind]
	if !known {
		points = pointsGuess
	}
	p.passed++
	if p.point != "" || float64(p.passed) < p.share*float64(points) {
		return false
	}
	p.point = point
	close(p.caught)
	return true
}

// end records the end of a job. follower is the result of begin.
func (js *jobs) end(j job, follower *pause) {
	if follower != nil {
		js.points[j.kind], follower.inside = follower.passed, nil
		js.followed = slices.DeleteFunc(js.followed, func(p *pause) bool { return p == follower })
	}
	if !slices.Contains(js.ended, j) {
		js.ended = append(js.ended, j)
	}
	for _, p := range js.pauses {
		if p == follower || p.point == "" || !p.job.conflicts(j) {
			continue
		}
		p.rivals = append(p.rivals, j)
		if p.rival != "" && p.rival != j.kind {
			continue
		}
		p.needed--
		if p.needed == 0 {
			close(p.overtaken)
		}
	}
}

// rivalKinds returns the other kinds of jobs that have worked on the data of a job.
func (js *jobs) rivalKinds(j job) (kinds []yield.Kind) {
	for _, other := range js.ended {
		if other.kind != j.kind && j.conflicts(other) && !slices.Contains(kinds, other.kind) {
			kinds = append(kinds, other.kind)
		}
	}
	return kinds
}

package tier

import (
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/remote/tier/policy"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// jobsMax is the maximum number of jobs that run concurrently.
	jobsMax = 16
	// proposalRootsMax is the maximum number of roots in one proposal.
	proposalRootsMax = 1000
	// pauseMin and pausePerPartition make up the shortest pause between two rounds, which limits
	// their CPU time.
	pauseMin          = 5 * time.Millisecond
	pausePerPartition = 20 * time.Microsecond
)

// scheduler decides which work starts. One goroutine owns it.
type scheduler struct {
	s          *Service
	partitions map[*shard.Handle]*partition
	img        *metaimage.Image // of the previous round
	settings   map[string]*policy.Settings
	running    int
	proposing  chan struct{} // has a token while a proposal of starts is in flight
	first      int           // where the next round begins, so that all partitions get jobs
}

// partition is the scheduler's state of a replica, for one leader epoch.
type partition struct {
	h     *shard.Handle
	epoch int32
	busy  bool // a job is running, and owns progress
	progress

	retryAt clock.Mono
	backoff time.Duration
	// pendingSince is when records above the root were first seen, and dueSince is when an upload
	// became due. Each is 0 if there is none.
	pendingSince, dueSince clock.Mono
	rewrite                *rewrite
	found                  findings
	// outdated is the sequence number of the root that a job found to be older than the store, or 0.
	outdated int64
}

// progress is the state that one job of a partition leaves for the next.
type progress struct {
	generation int64       // of the root that the last job started from
	committed  int64       // the newest sequence number that a job committed
	oldest     *format.Ref // the first data object of the root with that number; nil if unknown
	listAt     clock.Mono  // when to list the objects again; 0 before the first listing
	countAt    clock.Mono  // when to count the objects that are set aside again
	garbage    []garbage
	endings    endings
	listed     openList
	// seam is the offset at which this leader epoch continues the objects of an earlier one. It is 0 before
	// the first upload, and -1 if there is nothing to report.
	seam int64
	// proposed is a root whose commit had no result. Its objects are in the store, so it is proposed
	// again instead of a new one.
	proposed *metarecord.Root
	// unconfirmed is the sequence number of a root whose objects were not found, and confirmAt is when
	// to look for them again.
	unconfirmed int64
	confirmAt   clock.Mono
}

func newScheduler(s *Service) *scheduler {
	return &scheduler{s: s, partitions: map[*shard.Handle]*partition{}, settings: map[string]*policy.Settings{}, proposing: make(chan struct{}, 1)}
}

func (c *scheduler) run() {
	s := c.s
	timer := s.cfg.Clock.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-s.stop:
			return
		case r := <-s.rewrites:
			c.accept(r)
		case <-s.wake:
		case <-timer.C():
		}
		for len(s.finished) > 0 {
			c.finish(<-s.finished)
		}
		c.round()
		timer.Reset(s.tuning.Interval)
		s.cfg.Clock.Sleep(pauseMin+time.Duration(len(c.partitions))*pausePerPartition, s.stop)
	}
}

// round looks at the replicas that this broker leads and that are or were tiered.
func (c *scheduler) round() {
	m := c.s.cfg.Manager()
	img := m.Image()
	if c.img == nil || !img.SameConfigs(c.img) {
		clear(c.settings)
	}
	c.img = img
	handles := slices.DeleteFunc(m.InOrder(), func(h *shard.Handle) bool {
		p := img.Partition(h.ID)
		return p == nil || p.Leader != c.s.cfg.NodeID || p.Root == nil && !h.Settings().Tiered
	})
	states, now := m.TierStates(handles), c.s.cfg.Clock.Mono()
	known, stats := c.partitions, topicStats{}
	c.partitions = make(map[*shard.Handle]*partition, len(handles))
	var starts []metarecord.Root
	var rebuilds []waits.Cause
	for n, first := 0, c.first; n < len(handles); n++ {
		i := (first + n) % len(handles)
		h, st := handles[i], &states[i]
		if !st.Leading && !st.AwaitsRestart {
			continue
		}
		p := known[h]
		if p == nil || p.epoch != st.LeaderEpoch {
			p = &partition{h: h, epoch: st.LeaderEpoch}
		}
		c.partitions[h] = p
		j := &job{s: c.s, p: p, state: st, set: c.settingsOf(h.Topic), log: logOf(st), losses: c.s.losses.count(), found: p.found}
		if j.outdatedRoot() {
			c.refuse(j, now)
			rebuilds = append(rebuilds, waits.Cause{Reason: waits.Rebuild, Topic: h.Topic})
			stats.add(j, now)
			continue
		}
		if st.Root != nil && st.Root.Sequence == p.outdated {
			rebuilds = append(rebuilds, waits.Cause{Reason: waits.Rebuild, Topic: h.Topic})
		}
		if root := j.startProposal(); root != nil && len(starts) < bound.Of("tier.proposal-roots", proposalRootsMax, 1, 2) {
			starts = append(starts, *root)
		}
		if st.Root != nil && c.plan(j, now) {
			c.start(j)
			c.first = i + 1
		}
		stats.add(j, now)
	}
	c.failRewrites(known)
	c.propose(starts)
	c.publishFindings()
	c.s.cfg.Waits.Publish(c, rebuilds...)
	stats.addUnknown(c.s.unknown.Load())
	c.s.topics.Store(stats.sorted())
}

// refuse reports a partition whose root must be rebuilt before anything changes.
func (c *scheduler) refuse(j *job, now clock.Mono) {
	if p := j.p; now >= p.retryAt {
		p.retryAt = now.Add(c.s.tuning.BackoffMax)
		c.s.cfg.Events.Emit(JobFailed{Topic: p.h.Topic, Partition: p.h.ID.Partition, Err: errOlderMetadata})
	}
}

func logOf(st *replica.TierState) *policy.Log {
	l := &policy.Log{
		Root: st.Root, LastStable: st.LastStable, HighWatermark: st.HighWatermark, End: st.LEO,
		Segments: st.Segments, LocalTimestamps: st.LocalTimestamps,
	}
	if !st.Now.Astray {
		l.Wall = st.Now.Wall
	}
	return l
}

func (c *scheduler) settingsOf(topic string) *policy.Settings {
	set := c.settings[topic]
	if set == nil {
		layers := c.s.cfg.Layers(c.img, topic)
		t := config.ResolveTopic(layers).Retained(layers)
		if !t.Delete {
			t.RetentionMs, t.RetentionBytes = -1, -1
		}
		set = &policy.Settings{
			RetentionMs: t.RetentionMs, RetentionBytes: t.RetentionBytes, LocalRetentionMs: t.Tier.LocalRetentionMs,
			CopyLagMs: t.Tier.CopyLagMs, CopyLagBytes: t.Tier.CopyLagBytes, CopyDisable: t.Tier.CopyDisable,
		}
		c.settings[topic] = set
	}
	return set
}

// startProposal returns the partition's first root, or a proposal that raises its start, or nil.
func (j *job) startProposal() *metarecord.Root {
	st, id := j.state, j.p.h.ID
	if !st.Leading || !st.Tiered {
		return nil
	}
	next := &metarecord.Root{TopicID: id.Topic, PartitionID: id.Partition, LeaderEpoch: st.LeaderEpoch, Tiered: true, Start: st.WantStart, MaxTimestamp: -1}
	if st.Root == nil || !st.Root.Tiered {
		next.Sequence, next.End, next.Since = 1, next.Start, st.LEO
		if st.Root != nil {
			next.Sequence += st.Root.Sequence
		}
		next.Generation = next.Sequence
		return next
	}
	next.Generation, next.Start = st.Root.Generation, max(next.Start, policy.StartWithoutStore(j.log, j.set))
	if next.Start <= st.Root.Start {
		return nil
	}
	return next
}

// propose sends roots to the controller, unless a proposal is in flight. The next round repeats
// those that were not committed.
func (c *scheduler) propose(roots []metarecord.Root) {
	if len(roots) == 0 || len(c.proposing) > 0 {
		return
	}
	s := c.s
	c.proposing <- struct{}{}
	go func() {
		codes, err := s.cfg.Commit(&metarecord.NoOp{Roots: roots}, s.tuning.RequestTimeout)
		<-c.proposing
		if err == nil && slices.Contains(codes, kafka.ErrNone) {
			s.Wake()
		}
	}()
}

// plan fills in the work of a job for a partition with a root, and reports whether it starts now.
func (c *scheduler) plan(j *job, now clock.Mono) bool {
	p, st, root := j.p, j.state, j.state.Root
	if st.AwaitsRestart && root.Empty() {
		p.h.RestartAtRoot(root, nil)
		return false
	}
	if st.Leading && root.Tiered {
		if st.LastStable <= root.Next() {
			p.pendingSince = 0
		} else if p.pendingSince == 0 {
			p.pendingSince = now
		}
		overdue := p.pendingSince != 0 && now.Sub(p.pendingSince) >= c.s.Settings().UploadAfter
		if j.ends = policy.Uploads(j.log, j.set, overdue, c.s.nearlyFull(p.h.Dir())); len(j.ends) == 0 {
			p.dueSince = 0
		} else if p.dueSince == 0 {
			p.dueSince = now
		}
	}
	if p.busy || c.running == bound.Of("tier.jobs", jobsMax, 1, 2) || now < p.retryAt || !c.s.usable.Load() || root.Sequence < p.committed {
		return false
	}
	if c.s.rebuilds.executing(p.h.ID) {
		p.oldest, p.listAt = nil, 0
		return false
	}
	if st.Leading && root.Tiered && st.WantStart > root.Start { // the controller raises the start first
		return false
	}
	if root.Generation != p.generation { // tiering was disabled, which dropped the objects
		p.generation, p.oldest, p.listAt = root.Generation, nil, 0
	}
	j.rewrite = p.rewrite
	return st.AwaitsRestart || st.AwaitsMarkers || now >= p.listAt || j.confirmDue(now) || j.countDue(now) || j.changesRoot(now) || len(p.garbage) > 0 && j.mayCollect(now)
}

func (c *scheduler) start(j *job) {
	j.p.busy = true
	c.running++
	go func() {
		j.err = j.run()
		c.s.finished <- j
		c.s.Wake()
	}()
}

// finish records the result of a job.
func (c *scheduler) finish(j *job) {
	s, p := c.s, j.p
	p.busy, p.found = false, j.found
	c.running--
	if j.uploaded {
		p.pendingSince, p.dueSince = 0, 0
	}
	if r := j.rewrite; r != nil && (j.err != nil || r.complete) {
		r.finish(j.err)
		p.rewrite = nil
	}
	if j.err == nil {
		p.backoff, p.outdated = 0, 0
		return
	}
	if errors.Is(j.err, errOlderMetadata) {
		p.outdated = j.state.Root.Sequence
	}
	p.backoff = retry.Between(s.tuning.Interval, s.tuning.BackoffMax).Next(p.backoff)
	p.retryAt = s.cfg.Clock.Mono().Add(p.backoff)
	if !outdated(j.err) && !s.stopped() {
		mark.Hit("tier.job-failed")
		if remote.Damaged(j.err) {
			j.err = remote.WithRemedy(j.err, p.h.Topic, p.h.ID.Partition)
		}
		s.cfg.Events.Emit(JobFailed{Topic: p.h.Topic, Partition: p.h.ID.Partition, Err: j.err})
		s.usable.Store(false)
		signal(s.recheck)
	}
}

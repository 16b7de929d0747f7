package backup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/tier"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/simhook/yield"
)

const (
	// wholeAttempts is the minimum number of attempts before a cut is accepted as partial. The
	// attempts also last for at least the interval.
	wholeAttempts = 3
	// retriesPerInterval divides the interval to give the pause between two attempts, which is at
	// most retryPauseMax.
	retriesPerInterval = 10
	retryPauseMax      = time.Second
)

// coordinator is the state of the goroutine that takes cuts. It is discarded when another broker
// becomes the coordinator.
type coordinator struct {
	s        *Service
	base     *base // nil until it is loaded
	lastHold time.Duration
	// full is set while the next cut must not use the extents of its base.
	full bool
	// suspect is set if the base was damaged, so that earlier restore points may be damaged too.
	suspect bool
}

// coordinate takes cuts whenever this broker is the coordinator.
func (s *Service) coordinate() {
	sub := s.cfg.Metadata.Subscribe()
	defer sub.Close()
	timer := s.cfg.Clock.NewTimer(0)
	defer timer.Stop()
	c := &coordinator{s: s}
	for s.ctx.Err() == nil {
		r := s.rules()
		if !r.policy.Enabled || coordinatorOf(r.img) != s.cfg.NodeID {
			c = &coordinator{s: s}
			s.update(func(v *view) { *v = view{failures: v.failures} })
			select {
			case <-sub.Wake():
			case <-s.ctx.Done():
			}
			continue
		}
		began := s.cfg.Clock.Mono()
		err := c.cut(began)
		if s.ctx.Err() != nil {
			return
		}
		pause := began.Add(s.interval()).Sub(s.cfg.Clock.Mono())
		if wanted := s.finished(err); wanted || err != nil && !errors.As(err, new(partialError)) {
			pause = min(pause, retryPauseMax)
		}
		timer.Reset(max(pause, c.retryPause()))
		select {
		case <-timer.C():
		case <-s.wake:
		case <-s.asked:
		case <-s.ctx.Done():
		}
	}
}

func (c *coordinator) retryPause() time.Duration {
	return min(c.s.interval()/retriesPerInterval, retryPauseMax)
}

var (
	errNotCoordinator = errors.New("this broker is no longer the backup coordinator")
)

// cut takes one cut. It tries to cover all partitions, except those that the base is missing too.
func (c *coordinator) cut(began clock.Mono) error {
	defer yield.Begin(yield.BackupCut, [16]byte{}, yield.All).End()
	for attempt := 1; ; attempt++ {
		img, err := c.catchUp()
		if err != nil {
			return err
		}
		full, requested := c.s.begin(c.base.sequence)
		if full {
			c.full = true
			clear(c.base.drafts)
		}
		if requested || c.suspect {
			c.suspect = false
			c.s.verifyNewest(0)
			img = c.s.cfg.Metadata.Load()
		}
		err = c.markDamage(img)
		if err != nil {
			return err
		}
		last := attempt >= wholeAttempts && c.s.cfg.Clock.Mono().Sub(began) >= c.s.interval()
		x, err := c.capture(img, last || len(c.base.stale) > 0)
		if err == nil {
			logs, problem := c.copyLogs(x)
			if last || !slices.ContainsFunc(logs, func(l catalog.Log) bool { return l.Stale && !c.base.stale[l.ID] }) {
				return c.publish(x, logs, problem)
			}
		} else if last || !errors.Is(err, errRetry) {
			return err
		}
		if !c.s.cfg.Clock.Sleep(c.retryPause(), c.s.ctx.Done()) {
			return c.s.ctx.Err()
		}
	}
}

// catchUp returns the committed metadata, and makes sure that the base is the newest cut.
func (c *coordinator) catchUp() (*metaimage.Image, error) {
	// Tiered storage must see the policy before the first hold, or it may delete what the cut names.
	err := c.s.declare()
	if err != nil {
		return nil, err
	}
	img, err := c.s.committedImage()
	if err != nil {
		return nil, err
	}
	policy, _ := catalog.PolicyOf(img)
	if !policy.Enabled || coordinatorOf(img) != c.s.cfg.NodeID {
		return nil, errNotCoordinator
	}
	err = c.s.checkStore(img)
	if errors.Is(err, tier.ErrWrongStore) || errors.Is(err, object.ErrNoBucket) {
		c.base = nil
		c.s.update(func(v *view) { v.setPoints(nil) })
	}
	if err != nil {
		return nil, err
	}
	return img, c.refreshBase(img)
}

// refreshBase loads the newest cut, unless that is the base and the store still has its head.
func (c *coordinator) refreshBase(img *metaimage.Image) (err error) {
	b := c.base
	if b != nil && b.version == img.NextEntry(catalog.EntryState, nil).Version {
		if len(b.logs) == 0 { // the next cut does not depend on the base
			return nil
		}
		_, err = c.s.archive.Read(c.s.ctx, b.state.Head)
		if !archive.Damaged(err) {
			return err
		}
	}
	c.base, c.suspect, err = c.s.loadBase(img)
	return err
}

// copyLogs performs step 4 of a cut. It returns a Log for every partition, and the first reason why
// one is stale.
func (c *coordinator) copyLogs(x *instant) (logs []catalog.Log, problem error) {
	b, jobs := c.base, map[int32][]catalog.Job{}
	lost := damageOf(x.img)
	planned := map[kafka.TopicPartition][]catalog.Extent{}
	for id, p := range partitionsOf(x.img) {
		n, ok := x.notes[id]
		if !ok {
			continue
		}
		have, drafted := b.drafts[id]
		if !drafted && !c.full {
			have = b.logs[id].Extents
		}
		kept, job := catalog.Plan(lost.usable(c.s.archive.Cluster, have), n, b.sequence, int64(c.s.packedBytesMax()/4))
		if planned[id] = kept; job.From < n.End {
			jobs[p.Leader] = append(jobs[p.Leader], job)
		}
	}
	results, problem := c.runJobs(jobs)
	for id, p := range partitionsOf(x.img) {
		n, noted := x.notes[id]
		r := results[id]
		l := catalog.Log{ID: id, Start: n.Start, End: n.End, Extents: catalog.Splice(planned[id], r.Extents)}
		if len(r.Extents) > 0 {
			b.drafts[id] = l.Extents
		}
		if !noted || !l.Complete() {
			l = b.logs[id]
			l.ID, l.Stale = id, true
			if problem == nil {
				problem = fmt.Errorf("partition %s: %s", partitionName(x.img, id), cmp.Or(r.Error, x.whyAbsent(id, p)))
			}
		}
		logs = append(logs, l)
	}
	return logs, problem
}

func (x *instant) whyAbsent(id kafka.TopicPartition, p *metaimage.Partition) string {
	switch {
	case slices.Contains(x.outdated, id):
		return "the metadata does not have its newest tiered objects: run moldau store rebuild with the topic's name"
	case p.Leader == metaimage.NoLeader:
		return "it has no leader"
	case x.problem != nil:
		return x.problem.Error()
	}
	return fmt.Sprintf("broker %d has not started to lead it", p.Leader)
}

// runJobs starts the uploads on their brokers, and polls until all have ended.
func (c *coordinator) runJobs(jobs map[int32][]catalog.Job) (results map[kafka.TopicPartition]result, problem error) {
	results = map[kafka.TopicPartition]result{}
	id, progress := c.s.newID(), map[int32]int64{}
	for running := slices.Sorted(maps.Keys(jobs)); len(running) > 0; clear(jobs) {
		replies := callAll[uploaded](c.s, running, requestTimeout, opUpload, func(broker int32) any {
			return uploadRequest{ID: id, Sequence: c.base.sequence, Jobs: jobs[broker]}
		})
		running = nil
		for _, r := range replies {
			if problem = cmp.Or(problem, r.err); r.err != nil {
				continue
			}
			c.s.update(func(v *view) { v.uploadedBytes += r.result.Bytes - progress[r.broker] })
			if progress[r.broker] = r.result.Bytes; !r.result.Done {
				running = append(running, r.broker)
			}
			for _, one := range r.result.Results {
				results[one.ID] = one
			}
		}
	}
	return results, problem
}

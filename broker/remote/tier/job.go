package tier

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/remote/tier/policy"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// errOutdated means that a job was planned from a state that has changed since.
var errOutdated = errors.New("the partition changed during the operation")

// outdated reports whether an error needs no attention, because the next job starts from the new
// state.
func outdated(err error) bool {
	return errors.Is(err, errOutdated) || errors.Is(err, logdir.ErrOutOfRange)
}

// job is one turn of work with the store for one partition.
type job struct {
	s       *Service
	p       *partition
	state   *replica.TierState
	log     *policy.Log
	set     *policy.Settings
	ends    []int64 // where the objects to upload end
	rewrite *rewrite
	losses  int64    // the count of lost stores before the job
	found   findings // replaces the partition's after the job

	manifest format.Manifest // of the next root
	start    int64           // of the next root
	changed  bool            // manifest differs from the current root's
	written  []format.Name   // garbage if the commit fails
	replaced []format.Name   // garbage if the commit succeeds

	uploaded bool
	err      error
}

func (j *job) run() error {
	now := j.s.cfg.Clock.Mono()
	if j.state.AwaitsRestart {
		return j.restart(now)
	}
	var err error
	switch root := j.state.Root; {
	case j.hasGap(): // a gap gets its markers first
	case j.state.AwaitsMarkers:
		err = j.restoreMarkers()
	case now >= j.p.listAt && root.Tiered && !root.Empty() && !j.state.Mirrored:
		err = j.checkMarkers()
	}
	return cmp.Or(err, j.update(now))
}

// update does the work of a replica that leads.
func (j *job) update(now clock.Mono) error {
	if j.confirmDue(now) {
		j.confirm(now)
	}
	if j.countDue(now) {
		j.countSetAside(now)
	}
	if now >= j.p.listAt {
		if err := j.list(now); err != nil {
			return err
		}
	}
	var err error
	if j.failedWrites() >= failedWritesMax && j.needsFence(now) && !j.repeats() {
		j.ends = nil
	}
	if j.repeats() {
		err = j.propose(j.p.proposed)
	} else if j.changesRoot(now) {
		err = j.change(now)
	}
	if j.mayCollect(now) {
		err = cmp.Or(err, j.collect(now))
	}
	return err
}

// changesRoot reports whether the job may have to commit a root.
func (j *job) changesRoot(now clock.Mono) bool {
	root, oldest := j.state.Root, j.p.oldest
	switch {
	case !root.Tiered:
		return false
	case len(j.ends) > 0 || j.rewrite != nil || j.hasGap() || j.needsFence(now):
		return true
	}
	return root.Manifest != "" && (oldest == nil || policy.NewRetention(j.log, j.set).Drop(oldest))
}

// change builds the next root and commits it, unless it equals the current root.
func (j *job) change(now clock.Mono) error {
	return j.commitManifest(now, func() error {
		err := j.trim()
		if err == nil && j.rewrite != nil {
			err = j.rewriteObjects()
		}
		if err != nil {
			return err
		}
		return j.upload()
	})
}

// commitManifest commits the manifest that build leaves in the job, if it has changed.
func (j *job) commitManifest(now clock.Mono, build func() error) (err error) {
	defer yield.Begin(yield.Upload, j.state.Root.TopicID, j.state.Root.PartitionID).End()
	root := j.state.Root
	defer func() {
		if err != nil { // the commit may still succeed, so the roots decide
			j.p.oldest = nil
			j.discard(j.written, now)
		}
		j.discard(j.replaced, now)
	}()
	err = build()
	if err != nil || !j.changed && !j.needsFence(now) {
		return err
	}
	next := *root
	next.Sequence, next.LeaderEpoch, next.Start = root.Sequence+1, j.state.LeaderEpoch, j.start
	if j.changed {
		if err := j.putManifest(&next); err != nil {
			return err
		}
	}
	return j.propose(&next)
}

// repeats reports whether the root of an earlier job can still be committed.
func (j *job) repeats() bool {
	return j.p.proposed != nil && j.p.proposed.Sequence == j.state.Root.Sequence+1 && j.state.Root.Tiered
}

// propose commits the next root, and remembers it until that has succeeded.
func (j *job) propose(next *metarecord.Root) error {
	j.p.proposed = next
	if err := j.commit(next); err != nil {
		return err
	}
	j.p.proposed, j.p.committed, j.uploaded = nil, next.Sequence, len(j.ends) > 0
	if next.Manifest != j.state.Root.Manifest {
		j.s.catalog.Forget(j.state.Root)
	}
	return nil
}

func (j *job) commit(next *metarecord.Root) error {
	codes, err := j.s.cfg.Commit(&metarecord.NoOp{Roots: []metarecord.Root{*next}}, j.s.tuning.RequestTimeout)
	if err == nil && codes[0] != kafka.ErrNone {
		err = codes[0]
	}
	if err != nil { // the uplink reports problems with the controller
		return fmt.Errorf("%w: %w", errOutdated, err)
	}
	return nil
}

// trim loads the manifest and drops the objects that have expired or are below the log start offset.
func (j *job) trim() error {
	root := j.state.Root
	j.start, j.p.oldest = root.Start, nil
	if root.Empty() { // the manifest is not read, so that DeleteRecords repairs a partition that lost it
		if j.changed = root.Manifest != ""; j.changed {
			j.listSoon()
		}
		return nil
	}
	current, err := j.s.catalog.Manifest(root)
	if err != nil {
		return err
	}
	refs, retention := current.Refs, policy.NewRetention(j.log, j.set)
	for len(refs) > 0 {
		if !refs[0].IsPage() && !retention.Drop(&refs[0]) {
			j.p.oldest = &refs[0]
			break
		}
		if refs[0].IsPage() && !retention.Drop(&refs[0]) {
			page, err := j.s.catalog.Page(root, &refs[0])
			if err != nil {
				return err
			}
			if probe := *retention; !probe.Drop(&page.Refs[0]) {
				j.p.oldest = &page.Refs[0]
				break
			}
			j.replace(refs[0].Name)
			refs = slices.Concat(page.Refs, refs[1:])
			continue
		}
		if refs[0].IsPage() { // only a listing finds its objects
			j.listSoon()
		}
		j.replace(refs[0].Name)
		refs = refs[1:]
	}
	j.start = retention.Start
	j.manifest = format.Manifest{Refs: slices.Clone(refs), Epochs: seglog.NewEpochCache(current.Epochs).TruncateStart(j.start).Entries()}
	return nil
}

// replace records that the next root does not name an object.
func (j *job) replace(name string) {
	j.changed = true
	if n, ok := format.ParseName(name); ok {
		j.replaced = append(j.replaced, n)
	}
}

// newName returns a name that was never used, for an object of the next root.
func (j *job) newName(kind format.Kind, offset int64) string {
	var random [8]byte
	j.s.cfg.Entropy.Read(random[:])
	n := format.Name{Sequence: j.state.Root.Sequence + 1, Epoch: j.state.LeaderEpoch, Random: binary.BigEndian.Uint64(random[:]), Offset: offset, Kind: kind}
	j.written = append(j.written, n)
	return n.String()
}

// putManifest writes the pages and the manifest of the next root, and describes them in it.
func (j *job) putManifest(next *metarecord.Root) error {
	j.replace(next.Manifest)
	if len(j.manifest.Refs) == 0 {
		next.Manifest, next.End, next.Bytes, next.MaxTimestamp, next.Epochs = "", next.Start, 0, -1, nil
		return nil
	}
	m := &format.Manifest{Epochs: j.manifest.Epochs}
	for rest := j.manifest.Refs; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(r format.Ref) bool { return r.IsPage() })
		switch {
		case n == 0:
			m.Refs, rest = append(m.Refs, rest[0]), rest[1:]
			continue
		case n < 0 && len(rest) < j.s.tuning.PageLen:
			m.Refs, rest = append(m.Refs, rest...), nil
			continue
		case n < 0 || n > j.s.tuning.PageLen:
			n = j.s.tuning.PageLen
		}
		page, name := &format.Manifest{Refs: slices.Clone(rest[:n])}, j.newName(format.KindPage, rest[0].Start)
		if err := j.s.catalog.PutManifest(next, name, page); err != nil {
			return err
		}
		m.Refs, rest = append(m.Refs, page.Summary(name)), rest[n:]
	}
	m.Describe(next, j.newName(format.KindManifest, m.Refs[len(m.Refs)-1].End))
	return j.s.catalog.PutManifest(next, next.Manifest, m)
}

package tier

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/internal/simhook/yield"
)

const (
	// garbageMax is the maximum number of objects per partition that await deletion. A later listing
	// finds the others.
	garbageMax = 4096
	// deletesMax is the maximum number of objects that one job deletes, so that uploads get a turn.
	deletesMax = 64
	// failedWritesMax is the number of objects from failed attempts at which uploads pause until those
	// objects can be deleted.
	failedWritesMax = 8
)

// garbage is an object that the partition's root may not name.
type garbage struct {
	name format.Name
	due  clock.Mono
	// namedBy is the sequence number of the newest root that was found to name the object, or 0.
	namedBy int64
}

// discard schedules the deletion of objects, which happens only if no root names them.
func (j *job) discard(names []format.Name, now clock.Mono) {
	for _, n := range names {
		if len(j.p.garbage) == garbageMax {
			return
		}
		j.p.garbage = append(j.p.garbage, garbage{name: n, due: now.Add(j.s.tuning.DeleteDelay)})
	}
}

// listSoon makes the next job list the partition's objects.
func (j *job) listSoon() { j.p.listAt = 0 }

// errOlderMetadata means that the store has objects of commits that the metadata does not have.
var errOlderMetadata = errors.New("the store has newer objects than the cluster's metadata, which was probably recovered or replaced by an older copy, " +
	"or another cluster with the same id uses the store: uploads and deletions are stopped for this partition; " +
	"put the newer metadata back or stop the other cluster, or else run moldau store rebuild with the topic's name")

// list finds the objects that the root does not name. It fails if the store is ahead of the
// metadata, because deletions would then destroy records. A leader lists before its first commit, so
// this is the last moment at which the objects of a single lost commit are newer than the root.
func (j *job) list(now clock.Mono) error {
	defer yield.Begin(yield.RemoteDeletion, j.state.Root.TopicID, j.state.Root.PartitionID).End()
	root := j.state.Root
	var unnamed, later []format.Name
	var ahead format.Name
	seen := make(map[format.Name]bool, len(j.p.garbage))
	for _, g := range j.p.garbage {
		seen[g.name] = true
	}
	asidePrefix := j.asidePrefix()
	err := j.s.client.Each(format.Prefix(j.s.cfg.ClusterID, root.ID()), func(full string) (err error) {
		if strings.HasPrefix(full, asidePrefix) {
			j.noteSetAside()
		}
		n, ours := format.ParseName(full)
		named := !ours || seen[n]
		if !named && !root.Empty() {
			if named, err = j.s.catalog.Names(root, n); remote.Damaged(err) { // uploads do not need the old pages
				named, err = true, nil
			}
		}
		if !named && len(unnamed) < garbageMax {
			unnamed = append(unnamed, n)
		}
		if !named && n.Sequence == root.Sequence+1 {
			later = append(later, n)
		}
		if ours && j.ofLostCommit(root, n) && n.Sequence > ahead.Sequence {
			ahead = n
		}
		return err
	})
	if err == nil && ahead.Sequence > 0 {
		mark.Hit("tier.store-ahead-of-root")
		err = j.storeAhead(ahead)
	}
	if err == nil && root.Tiered {
		err = j.setAsideStranded(later)
	}
	if err != nil {
		return err
	}
	j.discard(unnamed, now)
	if j.p.listAt = now.Add(j.s.tuning.SweepInterval); len(j.p.garbage) == garbageMax {
		j.p.listAt = min(j.p.listAt, now.Add(2*j.s.tuning.BackoffMax))
	}
	return nil
}

// ofLostCommit reports whether an object may belong to a commit that follows a root. An object for the
// next commit is usually a failed write, but a recovery of the quorum may have lost just that commit.
func (j *job) ofLostCommit(root *metarecord.Root, n format.Name) bool {
	return n.Sequence > root.Sequence+1 || n.Sequence > root.Sequence && root.LeaderEpoch < 0 && n.Epoch < j.state.LeaderEpoch
}

// storeAhead returns the error for such an object. Usually another broker has become the leader.
func (j *job) storeAhead(n format.Name) error {
	if !j.s.cfg.CatchUp() {
		return errOutdated
	}
	p := j.s.cfg.Image().Partition(j.p.h.ID)
	if p == nil || p.Root == nil || !j.ofLostCommit(p.Root, n) {
		return errOutdated
	}
	return fmt.Errorf("%w (sequence number %d in the store, %d in the metadata)", errOlderMetadata, n.Sequence, p.Root.Sequence)
}

// needsFence reports whether an object was written for the next commit, which is not planned.
// Only a commit makes it safe to delete the object.
func (j *job) needsFence(now clock.Mono) bool {
	return slices.ContainsFunc(j.p.garbage, func(g garbage) bool { return g.due <= now && g.name.Sequence > j.state.Root.Sequence })
}

// failedWrites returns the number of objects that may have been written for the next commit.
func (j *job) failedWrites() (n int) {
	for _, g := range j.p.garbage {
		if g.name.Sequence > j.state.Root.Sequence {
			n++
		}
	}
	return n
}

// bound returns the root that decides about deletions, or nil if nothing may be deleted.
func (j *job) bound() *metarecord.Root {
	img := j.s.cfg.DeletionImage()
	if img == nil {
		return nil
	}
	p := img.Partition(j.p.h.ID)
	if p == nil || p.Root == nil || p.Root.Empty() && p.Root.Manifest != "" { // the next commit drops that manifest
		return nil
	}
	return p.Root
}

// decidable reports whether a root can prove that the object is garbage (rule T5).
func (g *garbage) decidable(bound *metarecord.Root, now clock.Mono) bool {
	return g.due <= now && g.name.Sequence <= bound.Sequence && g.namedBy < bound.Sequence
}

// mayCollect reports whether collect has work.
func (j *job) mayCollect(now clock.Mono) bool {
	bound := j.bound()
	return bound != nil && slices.ContainsFunc(j.p.garbage, func(g garbage) bool { return g.decidable(bound, now) })
}

// collect deletes the garbage that no root can name again. It forgets the objects that the newest
// root names.
func (j *job) collect(now clock.Mono) (err error) {
	defer yield.Begin(yield.RemoteDeletion, j.state.Root.TopicID, j.state.Root.PartitionID).End()
	root, deleted := j.bound(), 0
	if root == nil {
		return nil
	}
	kept := j.p.garbage[:0]
	for _, g := range j.p.garbage {
		named := true
		if err == nil && deleted < bound.Of("tier.deletes", deletesMax, 1, 4) && g.decidable(root, now) {
			named, err = j.s.catalog.Names(root, g.name)
			if remote.Damaged(err) && root.Sequence < j.state.Root.Sequence { // a later root decides
				named, err = true, nil
			}
			if err == nil && !named {
				err, deleted = j.s.client.Delete(j.s.catalog.FullName(root, g.name.String())), deleted+1
			} else if err == nil {
				mark.Hit("tier.garbage-still-named")
				g.namedBy = root.Sequence
			}
		}
		if err != nil || named && g.namedBy < max(j.state.Root.Sequence, j.p.committed) {
			kept = append(kept, g)
		}
	}
	j.p.garbage = kept
	if next := j.bound(); errors.Is(err, object.ErrNotFound) && (next == nil || next.Sequence != root.Sequence) {
		return errOutdated
	}
	return err
}

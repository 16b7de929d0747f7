package tier

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// A store can lose objects and keep its marker. A leader therefore looks for the objects of a segment
// just before it removes the segment. Followers remove theirs after the leader.

// checkedObjectsMax is the maximum number of objects that one job looks for.
const checkedObjectsMax = 256

// unchecked returns the offsets of the segments that wait only for the check of their objects.
func (j *job) unchecked() (from, to int64) {
	st := j.state
	to = st.ExpiredTo
	if j.s.nearlyFull(j.p.h.Dir()) {
		to = max(to, st.Segments[0].Base)
	}
	return max(j.found.checkedTo, st.LocalStart, st.Root.Start), min(to, st.Root.End)
}

// checkExpired looks for the objects of the unchecked offsets. That usually takes one request.
func (j *job) checkExpired() error {
	root := j.state.Root
	from, to := j.unchecked()
	var refs []*format.Ref
	for from < to && len(refs) < bound.Of("tier.checked-objects", checkedObjectsMax, 1, 2) {
		ref, err := j.s.catalog.Find(root, from)
		if err != nil {
			return j.noteLoss(err)
		}
		if ref == nil {
			return j.noteLoss(fmt.Errorf("the manifest does not list offset %d: %w", from, format.ErrCorrupt))
		}
		refs, from = append(refs, ref), ref.End
	}
	sizes, err := j.listSizes(refs)
	if err != nil {
		return err
	}
	for _, ref := range refs {
		if name := j.s.catalog.FullName(root, ref.Name); sizes[name] != ref.Size() { // a listing may be stale, so only a read proves a loss
			_, err = j.s.client.Get(name, ref.Size()-1, 1)
		}
		if err != nil {
			return j.noteLoss(err)
		}
		j.found.checkedTo, j.found.missing = min(ref.End, to), false
	}
	return nil
}

// listSizes returns the sizes from one page of a listing that starts with the first name. Names sort by
// commit, so the others follow it, between manifests and the objects of the same commits.
func (j *job) listSizes(refs []*format.Ref) (map[string]int64, error) {
	if len(refs) == 0 {
		return nil, nil
	}
	root := j.state.Root
	first := slices.MinFunc(refs, func(a, b *format.Ref) int { return strings.Compare(a.Name, b.Name) })
	after := j.s.catalog.FullName(root, strings.TrimSuffix(first.Name, string(format.KindData)))
	list, err := j.s.client.List(format.Prefix(j.s.cfg.ClusterID, root.ID()), after, 2*(len(refs)+commitObjectsMax))
	sizes := make(map[string]int64, len(list))
	for _, info := range list {
		sizes[info.Name] = info.Size
	}
	return sizes, err
}

// noteLoss records whether an error shows that an object is lost, and returns the error to report.
func (j *job) noteLoss(err error) error {
	if !remote.Damaged(err) {
		return err
	}
	j.found.missing = true
	caughtUp := j.s.cfg.CatchUp()
	if p := j.s.cfg.Image().Partition(j.p.h.ID); caughtUp && (p == nil || p.Root == nil || p.Root.Sequence != j.state.Root.Sequence) {
		return errOutdated // the object may have expired under another leader
	}
	return err
}

package keystate

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

// Status describes the cluster's keys. configured and stores report whether the describing node has
// a master key and an object store.
func Status(img *metaimage.Image, configured, stores bool) encryption.Status {
	current, next := Versions(img)
	s := encryption.Status{
		State: encryption.Off, Version: current, PendingVersion: next, Mixed: Mixed(img),
		RetiredMasterKeys: []string{}, Waiting: []string{}, Nodes: []encryption.Node{}, Shredded: []encryption.Shredded{},
	}
	if s.Version == 0 && s.PendingVersion == 0 {
		if configured {
			s.State = encryption.Pending
			s.Waiting = append(s.Waiting, "the cluster has no key ring yet: all nodes must run a version that supports encryption")
		}
		return s
	}
	s.State = encryption.Pending
	var keyVersion int64
	if w, err := Decode(Ring(img, current)); err == nil {
		keyVersion = w.KeyVersion
		describeRing(&s, w)
	}
	for _, id := range nodeIDs(img) {
		r, reported := ReportOf(img, id)
		s.Nodes = append(s.Nodes, encryption.Node{ID: id, Broker: img.Broker(id) != nil, Version: r.Version, MasterKey: r.Master, Error: r.Error})
		if why := waitsFor(&s, keyVersion, r, reported); why != "" {
			s.Waiting = append(s.Waiting, fmt.Sprintf("node %d %s", id, why))
		}
	}
	if len(s.Waiting) == 0 && s.PendingVersion != 0 {
		s.Waiting = append(s.Waiting, fmt.Sprintf("key ring %d is not in use yet", s.PendingVersion))
	}
	if slices.ContainsFunc(s.Shredded, func(x encryption.Shredded) bool { return x.State == encryption.Dropping }) {
		s.Waiting = append(s.Waiting, "the keys of shredded topics are still in the key ring")
	}
	if stores && Stored(img) < s.Version {
		s.Waiting = append(s.Waiting, fmt.Sprintf("key ring %d is not in the object store yet", s.Version))
	}
	return s
}

func describeRing(s *encryption.Status, w *Wrapped) {
	s.State, s.MasterKey, s.RotatedMs = encryption.On, w.Master, w.WrappedMs
	for _, id := range w.Masters {
		if id != w.Master {
			s.RetiredMasterKeys = append(s.RetiredMasterKeys, id)
		}
	}
	for _, x := range w.Shredded {
		out := encryption.Shredded{Topic: x.Name, ID: x.ID, State: encryption.Dropped, Destroy: w.Masters[:min(x.Masters, len(w.Masters))]}
		if x.Masters == 0 {
			out.State = encryption.Dropping
		} else if w.Recoverable(x) {
			out.State = encryption.NeedsMasterKey
		}
		s.Shredded = append(s.Shredded, out)
	}
}

// waitsFor returns what a node still has to do, or "".
func waitsFor(s *encryption.Status, keyVersion int64, r Report, reported bool) string {
	switch newest := max(s.Version, s.PendingVersion); {
	case !reported:
		return "has not reported a master key: set moldau.encryption.key and restart it"
	case r.Error != "":
		return "reports: " + r.Error
	case r.Version < newest:
		return fmt.Sprintf("has not received key ring %d", newest)
	case r.Master != "" && r.Master != s.MasterKey && r.Followed < keyVersion:
		return "has not applied the new master key to its metadata"
	case r.Master != s.MasterKey && slices.Contains(s.RetiredMasterKeys, r.Master):
		return fmt.Sprintf("still protects its metadata with master key %s: give it the new master key, and run 'moldau keys rotate' again", r.Master)
	}
	return ""
}

// nodeIDs returns the registered brokers and controllers in ascending order.
func nodeIDs(img *metaimage.Image) (ids []int32) {
	for id := range img.Brokers() {
		ids = append(ids, id)
	}
	for id := range img.Controllers() {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

package simfs

import (
	"cmp"
	"path"
	"slices"
	"sync"

	"github.com/moldau/moldau/internal/base/invariant"
)

// Damage is a byte range of a file that differs from what was last written to it. With kind Gone it
// is a directory that is empty or lost.
type Damage struct {
	Node string
	Path string // current absolute path
	Kind Kind
	Off  int64
	Len  int64 // clipped to the end of the file
}

// Atlas tracks the damage on all disks of a run. Create it with NewAtlas. All methods may be called
// concurrently. A nil *Atlas reports no damage and allows none.
type Atlas struct {
	broken int // maximum number of lost replicas of one directory at a time

	mu    sync.Mutex
	disks []*Disk
}

// NewAtlas returns the atlas of a run in which at most broken nodes may have lost their replica of
// the same data at a time. If broken equals the number of replicas, data loss is legitimate.
func NewAtlas(broken int) *Atlas {
	invariant.Check(broken >= 0, "invalid number of broken replicas %d", broken)
	return &Atlas{broken: broken}
}

func (a *Atlas) add(d *Disk) {
	a.mu.Lock()
	defer a.mu.Unlock()
	invariant.Check(!slices.ContainsFunc(a.disks, func(other *Disk) bool { return other.config.Node == d.config.Node }),
		"two disks of node %s", d.config.Node)
	a.disks = append(a.disks, d)
}

func (a *Atlas) all() []*Disk {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.disks)
}

// Damages lists all current damage, ordered by node, path and offset. It omits unlinked files.
func (a *Atlas) Damages() (list []Damage) {
	for _, d := range a.all() {
		list = append(list, d.Damages()...)
	}
	slices.SortStableFunc(list, func(x, y Damage) int { return cmp.Compare(x.Node, y.Node) })
	return list
}

// Damages lists the damage on this disk, by path and offset.
func (d *Disk) Damages() (list []Damage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, dirs := range [][]string{d.gone, d.lostDirs} {
		for _, dir := range dirs {
			list = append(list, Damage{Node: d.config.Node, Path: dir, Kind: Gone})
		}
	}
	d.inner.Files(func(path string, id uint64, size int64) {
		a := d.ledger[id]
		if a == nil {
			return
		}
		for _, s := range a.damaged {
			if s.off < size {
				list = append(list, Damage{d.config.Node, path, s.kind, s.off, min(s.end, size) - s.off})
			}
		}
	})
	slices.SortStableFunc(list, func(x, y Damage) int {
		return cmp.Or(cmp.Compare(x.Path, y.Path), cmp.Compare(x.Off, y.Off))
	})
	return list
}

// replicaKey identifies replicated data across nodes. It is the last element of the file's
// directory, which for a partition is the topic and partition number.
func replicaKey(name string) string { return path.Base(path.Dir(clean(name))) }

// Allows reports whether destroying a node's replica of the file at name leaves enough other
// replicas. A lost directory counts as a lost replica of all data.
func (a *Atlas) Allows(node, name string) bool {
	if a == nil {
		return false
	}
	return a.counts(node, func(d Damage) bool { return d.Kind == Gone || replicaKey(d.Path) == replicaKey(name) }) <= a.broken
}

// AllowsNode is like Allows for all data on a node, for example before its disk is replaced.
func (a *Atlas) AllowsNode(node string) bool {
	if a == nil {
		return false
	}
	return a.counts(node, func(Damage) bool { return true }) <= a.broken
}

// counts returns the number of nodes, including node, that have replica-destroying damage that
// satisfies fits.
func (a *Atlas) counts(node string, fits func(Damage) bool) int {
	nodes := 1
	for _, d := range a.all() {
		if d.config.Node == node {
			continue
		}
		if slices.ContainsFunc(d.Damages(), func(damage Damage) bool { return damage.Kind.TakesCopy() && fits(damage) }) {
			nodes++
		}
	}
	return nodes
}

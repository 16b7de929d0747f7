package snapshots

import (
	"fmt"
	"path"
	"strings"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/sim/internal/secrets"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	segmentPrefix    = "moldau.raft."
	checkpointSuffix = ".checkpoint"
	fileBytesMax     = 64 << 20
)

// Watcher checks the snapshots that the nodes of a world write or receive. The methods of a nil Watcher do nothing.
type Watcher struct {
	log     *Log
	keys    secrets.Keys
	corrupt func(folder string) bool
	report  func(anomaly, text string)
}

// Watch returns the Watcher of a world whose nodes have not started. corrupt reports whether a fault may have silently
// changed a file in a folder, and report receives each violation.
func Watch(w *world.World, corrupt func(folder string) bool, report func(anomaly, text string)) *Watcher {
	watcher := &Watcher{log: NewLog(), corrupt: corrupt, report: report}
	w.WatchDisks(watcher)
	return watcher
}

// Synced implements world.DiskWatcher.
func (w *Watcher) Synced(n *world.Node, name string, writes [][]byte) {
	if !strings.Contains(name, raftmeta.Folder+"/"+segmentPrefix) {
		return
	}
	for _, write := range writes {
		w.log.Synced(n.ID, write, func(data []byte) []byte { return w.keys.OpenMetadata(data, n.Disk.Peek(), path.Dir(name)) })
	}
}

// Calling implements world.DiskWatcher. A snapshot takes effect when its file gets its name.
func (w *Watcher) Calling(n *world.Node, c memfs.Call) {
	name, isSnapshot := strings.CutSuffix(c.NewName, checkpointSuffix)
	if !isSnapshot || path.Base(path.Dir(name)) != raftmeta.Folder {
		return
	}
	contents, err := vfs.ReadFile(n.Disk.Peek(), c.Name, fileBytesMax)
	if err != nil {
		return // the rename fails too
	}
	err = w.log.CheckFile(path.Base(name), w.keys.OpenMetadata(contents, n.Disk.Peek(), path.Dir(name)))
	if err != nil && !w.corrupt(raftmeta.Folder) {
		w.report("wrong-snapshot", fmt.Sprintf("%s stores the snapshot %s: %v", n.Host, path.Base(name), err))
	}
}

// CheckImage checks the metadata in a node's memory.
func (w *Watcher) CheckImage(n *world.Node) {
	img := n.Image()
	if w == nil || img == nil || img.Empty() || img.InTransaction() {
		return
	}
	err := w.log.Check(img)
	if err != nil {
		w.report("wrong-metadata", fmt.Sprintf("the metadata of %s is wrong: %v", n.Host, err))
	}
}

// Between is like Log.Between.
func (w *Watcher) Between(offset int64, img *metaimage.Image) []*metaimage.Image {
	if w == nil || img.Offset() <= offset {
		return nil
	}
	return w.log.Between(offset, img)
}

// Pack is like Log.Pack.
func (w *Watcher) Pack() int64 {
	if w == nil {
		return 0
	}
	return w.log.Pack()
}

// Checks adds to counts how many snapshots and images were compared.
func (w *Watcher) Checks(counts map[string]int64) {
	if w != nil {
		counts["checked.metadata"] = w.log.Checked()
	}
}

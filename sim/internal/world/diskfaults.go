package world

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/disk/simfs"
)

// noteDisk forwards the marks of disk faults. The mark is "disk.<kind>", and the detail is
// "<node>:<path>".
func (w *World) noteDisk(mark, detail string) {
	kind, ok := strings.CutPrefix(mark, "disk.")
	host, path, _ := strings.Cut(detail, ":")
	i := slices.IndexFunc(w.nodes, func(n *Node) bool { return n.Host == host })
	if !ok || i < 0 {
		return
	}
	if w.cfg.DiskMarked != nil {
		w.cfg.DiskMarked(w.nodes[i], kind, path)
	}
	for _, k := range [...]simfs.Kind{simfs.ReadError, simfs.FlipOnRead, simfs.Rot, simfs.LostWrite, simfs.Misdirect} {
		if k.String() == kind && w.cfg.DiskStruck != nil {
			w.cfg.DiskStruck(w.nodes[i], k, path)
		}
	}
}

// Replace replaces a log directory of a stopped node with an empty one.
func (w *World) Replace(n *Node, dir string) error {
	if w.cfg.DirectoryGone != nil {
		w.cfg.DirectoryGone(n, dir, true)
	}
	return n.Disk.Replace(dir)
}

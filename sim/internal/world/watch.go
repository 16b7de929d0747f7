package world

import "github.com/moldau/moldau/disk/memfs"

// DiskWatcher observes the file systems of all nodes. Its methods run on the node's goroutines, and must not block
// or act on a node.
type DiskWatcher interface {
	// Calling precedes each call that changes a file or a directory.
	Calling(n *Node, c memfs.Call)
	// Synced follows each successful sync of a file, with the writes that it made durable.
	Synced(n *Node, name string, writes [][]byte)
}

// WatchDisks adds a watcher. It must be called before a node starts.
func (w *World) WatchDisks(watcher DiskWatcher) { w.watchers = append(w.watchers, watcher) }

// watchDisk connects the watchers to the node's current files, which a power loss replaces.
func (n *Node) watchDisk() {
	n.Disk.Peek().OnCall(func(c memfs.Call) error {
		for _, watcher := range n.world.watchers {
			watcher.Calling(n, c)
		}
		return nil
	})
	n.Disk.Peek().OnSync(func(name string, writes [][]byte) {
		for _, watcher := range n.world.watchers {
			watcher.Synced(n, name, writes)
		}
	})
}

package recovery

import (
	"slices"

	"github.com/moldau/moldau/broker/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// A recovery truncates and removes files before it syncs them. If it is killed in between, the next
// recovery finds nothing to repair, but a later power loss would restore the old bytes in the middle
// of the log. A file therefore exists while repairs may be unsynced. It needs no sync itself, because
// nothing is unsynced after a power loss.

// repairingFile is the name of that file. Releases that do not know it remove it because of its suffix.
const repairingFile = "moldau.recovery" + durable.TmpSuffix

// beginRepairs detects an interrupted recovery, and lets the next recovery detect this one.
func (r *run) beginRepairs(list []vfs.Info) error {
	if r.interrupted = slices.ContainsFunc(list, func(info vfs.Info) bool { return info.Name == repairingFile }); r.interrupted {
		return nil
	}
	f, err := r.Disk.Reserve.Create(r.Dir + "/" + repairingFile)
	if err != nil {
		// The node must start to free space. The previous recovery may have run without the file too.
		r.interrupted = true
		return durable.IgnoreGoneOrFull(err)
	}
	return f.Close()
}

// endRepairs is called when all truncations are durable.
func (r *run) endRepairs() error {
	return durable.IgnoreMissing(r.Disk.FS.Remove(r.Dir + "/" + repairingFile))
}

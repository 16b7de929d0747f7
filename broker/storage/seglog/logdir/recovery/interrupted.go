package recovery

import (
	"errors"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// A recovery truncates and removes files before it syncs them. If it is killed in between, the next
// recovery finds nothing to repair, but a later power loss would restore the old bytes in the middle
// of the log. A file therefore exists while repairs may be unsynced. It needs no sync itself, because
// nothing is unsynced after a power loss.
//
// On a full disk the file cannot be created. The missing reserve then has the same meaning, because
// only the disk worker of a recovered log directory creates the reserve again.

// repairingFile is the name of that file. Releases that do not know it remove it because of its suffix.
const repairingFile = "moldau.recovery" + durable.TmpSuffix

// beginRepairs detects an interrupted recovery, and lets the next recovery detect this one.
func (r *run) beginRepairs(list []vfs.Info) error {
	has := func(name string) bool {
		return slices.ContainsFunc(list, func(info vfs.Info) bool { return info.Name == name })
	}
	if has(repairingFile) {
		r.interrupted = true
		return nil
	}
	r.interrupted = r.cfg.HasReserve && !r.Clean && !has(durable.ReserveFile)
	f, err := r.Disk.Reserve.Create(r.Dir + "/" + repairingFile)
	if errors.Is(err, vfs.ErrNoSpace) { // the node must start to free space
		r.interrupted = true
		return durable.IgnoreMissing(r.Disk.FS.Remove(r.Dir + "/" + durable.ReserveFile))
	}
	if err != nil {
		return err
	}
	return f.Close()
}

// endRepairs is called when all truncations are durable.
func (r *run) endRepairs() error {
	return durable.IgnoreMissing(r.Disk.FS.Remove(r.Dir + "/" + repairingFile))
}

package identity

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/disk/vfs"
)

// The files that record a broker's way from an Apache Kafka cluster to Moldau's controllers.
const (
	// MixedName marks a directory whose logs may have acknowledged records that are not synced. Without
	// SwitchedName, Kafka's controllers manage the broker.
	MixedName = "moldau.mixed"
	// SwitchedName permanently marks a broker that has seen Moldau's controllers replace Kafka's.
	SwitchedName = "moldau.switched"
)

// HasMark reports whether one of the directories has the file with a name.
func HasMark(fsys vfs.FS, name string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := fsys.Stat(dir + "/" + name)
		return err == nil
	})
}

// IsMixed reports whether the directories belong to a broker under Apache Kafka's controllers.
func IsMixed(fsys vfs.FS, dirs ...string) bool {
	return HasMark(fsys, MixedName, dirs...) && !HasMark(fsys, SwitchedName, dirs...)
}

// Mark durably creates MixedName or SwitchedName in a directory.
func Mark(fsys vfs.FS, name, dir string) error {
	if HasMark(fsys, name, dir) {
		return nil
	}
	// Guarantee: the mark is durable before the directory has records that depend on it.
	err := vfs.ReplaceFile(fsys, dir, name, []byte("version=1\n"))
	if err != nil {
		return fmt.Errorf("write %s/%s: %w", dir, name, err)
	}
	return nil
}

// UnmarkMixed durably removes MixedName from a directory.
func UnmarkMixed(fsys vfs.FS, dir string) error {
	err := fsys.RemoveAll(dir + "/" + MixedName)
	if err != nil {
		return err
	}
	// Guarantee: after a power loss, the replicas count as complete and can be elected.
	return fsys.SyncDir(dir)
}

// rejectOtherMode keeps a node's replicas from changing between Kafka's and Moldau's controllers.
func rejectOtherMode(cfg Config, dirs []dirContents) error {
	marked := slices.IndexFunc(dirs, func(d dirContents) bool { return d.mixed })
	used := slices.IndexFunc(dirs, func(d dirContents) bool { return d.raft || d.partition != "" })
	switch {
	case slices.ContainsFunc(dirs, func(d dirContents) bool { return d.switched }):
		if cfg.Mixed {
			return reject("Moldau's controllers have replaced Kafka's: remove moldau.mixed.cluster.enable")
		}
	case marked >= 0 && !cfg.Mixed:
		return reject("%s belongs to a broker in an Apache Kafka cluster: set moldau.mixed.cluster.enable=true",
			dirs[marked].path)
	case marked < 0 && cfg.Mixed && used >= 0:
		return reject("%s has data of a cluster with Moldau's controllers, so the node cannot join an Apache "+
			"Kafka cluster: remove moldau.mixed.cluster.enable, or use empty directories", dirs[used].path)
	}
	return nil
}

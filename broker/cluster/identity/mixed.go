package identity

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/disk/vfs"
)

// MixedName is the file that marks each directory of a broker in an Apache Kafka cluster.
const MixedName = "moldau.mixed"

// IsMixed reports whether one of the directories belongs to a broker in an Apache Kafka cluster.
func IsMixed(fsys vfs.FS, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := fsys.Stat(dir + "/" + MixedName)
		return err == nil
	})
}

// MarkMixed records that a directory belongs to a broker in an Apache Kafka cluster.
func MarkMixed(fsys vfs.FS, dir string) error {
	if IsMixed(fsys, dir) {
		return nil
	}
	// Guarantee: the mode is durable before the directory has records with Kafka's guarantees.
	if err := vfs.ReplaceFile(fsys, dir, MixedName, []byte("version=1\n")); err != nil {
		return fmt.Errorf("write %s/%s: %w", dir, MixedName, err)
	}
	return nil
}

// rejectOtherMode keeps a node's replicas from changing between Kafka's and Moldau's controllers.
func rejectOtherMode(cfg Config, dirs []dirContents) error {
	marked := slices.IndexFunc(dirs, func(d dirContents) bool { return d.mixed })
	used := slices.IndexFunc(dirs, func(d dirContents) bool { return d.raft || d.partition != "" })
	switch {
	case marked >= 0 && !cfg.Mixed:
		return reject("%s belongs to a broker in an Apache Kafka cluster: set moldau.mixed.cluster.enable=true",
			dirs[marked].path)
	case marked < 0 && cfg.Mixed && used >= 0:
		return reject("%s has data of a cluster with Moldau's controllers, so the node cannot join an Apache "+
			"Kafka cluster: remove moldau.mixed.cluster.enable, or use empty directories", dirs[used].path)
	}
	return nil
}

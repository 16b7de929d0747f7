package identity

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
)

// Disown removes the identity from the log directories of a node that its cluster rejected, so that
// the node can start with another ID. The caller must hold the directory lock and have no files
// open. Disown changes nothing if a directory contains a replica, or a metadata log from before
// this start.
func Disown(cfg Config, id Identity) error {
	dirs, meta := surveyAll(cfg)
	for _, d := range dirs {
		if d.partition != "" || d.offline != nil {
			return nil
		}
	}
	if meta.raft {
		if !id.First {
			return nil
		}
		if err := raftmeta.Erase(cfg.FS, meta.path); err != nil {
			return err
		}
	}
	var errs []error
	for _, d := range dirs {
		if d.hasProps {
			if err := cfg.FS.Remove(d.path + "/" + PropertiesName); err != nil {
				errs = append(errs, fmt.Errorf("remove %s/%s: %w", d.path, PropertiesName, err))
			}
		}
	}
	return errors.Join(errs...)
}

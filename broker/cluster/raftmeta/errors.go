package raftmeta

import (
	"errors"
	"fmt"
)

var (
	// ErrDamaged means that synced data is corrupt or missing. The store fails to open rather than
	// lose committed metadata.
	ErrDamaged = errors.New("metadata log is damaged")
	// ErrNewerFormat means that the files were written by a newer version.
	ErrNewerFormat = errors.New("written by a newer version")
	// ErrFailed means that an earlier write or sync of this store failed. A failed sync is never
	// retried, and the node must stop.
	ErrFailed = errors.New("metadata store failed earlier")
	// ErrClosed means that the store was closed.
	ErrClosed = errors.New("metadata store is closed")
)

// Mistaken is the error for a Raft connection that was addressed to another cluster, node or
// directory.
type Mistaken struct {
	From         Peer
	Address      string // From's advertised address, or ""
	ClusterID    string // From's cluster
	To           Peer   // the intended receiver
	Self         Peer   // the actual receiver
	OwnClusterID string
}

func (e *Mistaken) Error() string {
	return fmt.Sprintf("raft connection from %s in cluster %q is addressed to %s, but this is %s in cluster %q", e.From, e.ClusterID, e.To, e.Self, e.OwnClusterID)
}

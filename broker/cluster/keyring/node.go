package keyring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/disk/vfs"
)

const (
	// NodeFile is the file in raftmeta.Folder that holds the keys of a controller's metadata log.
	NodeFile = "moldau.keys"
	// ClusterFile is the file in the metadata log directory that holds a copy of the cluster's
	// ring. Only 'moldau dump' reads it.
	ClusterFile = "moldau.keyring"
)

// nodeRing holds the keys of a controller's metadata log.
type nodeRing struct {
	*ring
	keys *seal.Keys
}

func (k *Keeper) nodeDir() string { return k.cfg.Dir + "/" + raftmeta.Folder }

// Protect opens or creates the node's ring and encrypts the metadata store with it. It waits while
// the master key is temporarily unavailable. Without a master key, it only checks that the store is
// not encrypted.
func (k *Keeper) Protect(ctx context.Context, store *raftmeta.Store, clusterID string) error {
	path := k.nodeDir() + "/" + NodeFile
	r, err := readRing(k.cfg.FS, path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if r, err = k.createNodeRing(ctx, store, clusterID); r == nil {
			return err
		}
	case err != nil:
		return err
	default:
		locked := r
		if err := k.retry(ctx, func() (err error) { r, err = locked.unwrapped(ctx, k.cfg.Master); return err }); err != nil {
			return fmt.Errorf("%s is encrypted: %w", k.nodeDir(), err)
		}
	}
	k.node = &nodeRing{r, seal.NewKeys(k.cfg.Entropy)}
	k.node.keys.Set(r.view())
	if err := store.Protect(k.node.keys); errors.Is(err, seal.ErrKey) {
		return fmt.Errorf("%s does not belong to this metadata log: %w", path, err)
	} else if err != nil {
		return err
	}
	return nil
}

// createNodeRing creates the ring of a store that has none. It returns nil if the node has no
// master key.
func (k *Keeper) createNodeRing(ctx context.Context, store *raftmeta.Store, clusterID string) (*ring, error) {
	switch locked, err := store.Locked(); {
	case err != nil:
		return nil, err
	case locked:
		return nil, fmt.Errorf("%w: %s is encrypted, but its file %s is missing; put the file back", seal.ErrKey, k.nodeDir(), NodeFile)
	case k.cfg.Master == nil:
		return nil, nil
	}
	// A master key that is not the cluster's must not encrypt anything, because the operator will
	// replace it. A corrupt checkpoint is reported later.
	if img, _ := store.Snapshots.Image(clusterID); img != nil {
		current, next := keystate.Versions(img)
		if theirs, err := decode(keystate.Ring(img, cmp.Or(current, next))); err == nil && k.cfg.Broker {
			if err := k.retry(ctx, func() error { _, err := theirs.unwrapped(ctx, k.cfg.Master); return err }); err != nil {
				return nil, fmt.Errorf("cannot open the cluster's key ring: %w", err)
			}
		}
	}
	r := firstRing(k.cfg.Entropy)
	err := k.retry(ctx, func() error { return r.rekey(ctx, k.cfg.Master, k.cfg.Entropy, k.cfg.Clock.Wall()) })
	if err == nil {
		err = k.saveNodeRing(r)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

func (k *Keeper) saveNodeRing(r *ring) error {
	// Guarantee: a key is durable before it encrypts an entry or a checkpoint.
	if err := vfs.ReplaceFile(k.cfg.FS, k.nodeDir(), NodeFile, []byte(r.text)); err != nil {
		return fmt.Errorf("cannot write %s: %w", NodeFile, err)
	}
	return nil
}

// followMaster wraps the node's ring with the newest master key after the cluster's ring has moved
// to another master key. New entries then get a new key, which no earlier master key can reach.
func (k *Keeper) followMaster(ctx context.Context, current *ring) error {
	if k.node == nil || current == nil || k.followed == current.KeyVersion || k.node.Master == current.Master {
		return nil
	}
	r := k.node.successor()
	r.keys.AddSecret(k.cfg.Entropy)
	if err := r.rekey(ctx, k.cfg.Master, k.cfg.Entropy, k.cfg.Clock.Wall()); err != nil {
		return err
	}
	if r.Master != k.node.Master {
		if err := k.saveNodeRing(r); err != nil {
			return err
		}
		k.node.ring = r
		k.node.keys.Set(r.view())
	}
	k.followed = current.KeyVersion
	return nil
}

// copyRing writes the current ring to ClusterFile.
func (k *Keeper) copyRing(current *ring) error {
	if current == nil || current.text == k.copied {
		return nil
	}
	// rebuildable: the metadata has the ring, and the next start writes the file again.
	if err := vfs.ReplaceFile(k.cfg.FS, k.cfg.Dir, ClusterFile, []byte(current.text)); err != nil {
		return fmt.Errorf("cannot write %s: %w", ClusterFile, err)
	}
	k.copied = current.text
	return nil
}

// announceRing logs the current ring once it is open. The broker encrypts nothing before that.
func (k *Keeper) announceRing() {
	_, current, _ := k.rings()
	if current == nil || current.keys == nil || current.Version == k.announced {
		return
	}
	k.announced = current.Version
	k.cfg.Events.Emit(RingInUse{Version: current.Version, Master: current.Master})
}

package keyring

import (
	"context"
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/base/waits"
)

// Config configures a Keeper. All fields are required unless noted otherwise.
type Config struct {
	NodeID int32
	// Broker is set if the node stores partitions. Only such a node opens the cluster's rings.
	Broker bool
	// Master and Keys are nil if the node has no master key.
	Master  Master
	Keys    *seal.Keys
	FS      vfs.FS
	Dir     string // the metadata log directory
	Clock   clock.Clock
	Entropy clock.Entropy
	Events  event.Sink
	Holder  *published.Holder
	Waits   *waits.Board
	// Commit asks the active controller to commit entries; see uplink.Uplink.Commit.
	Commit func([]metarecord.Entry) error
	// Publish writes the image's current ring to the object store. It is nil if there is no store.
	Publish func(context.Context, *metaimage.Image) error
}

// Keeper keeps a node's keys up to date. It is safe for concurrent use.
type Keeper struct {
	cfg Config

	// work is held while the Keeper calls the master key or the controller. It guards these fields.
	work      longlock.Lock
	node      *nodeRing // nil unless the node is a controller
	copied    string    // the contents of ClusterFile
	followed  int64     // the KeyVersion of the cluster ring for which node was last wrapped
	announced int64     // the version in the latest RingInUse

	mu            sync.Mutex
	img           *metaimage.Image // the source of current and next, or nil
	current, next *ring            // nil if there is none
	open          []*ring
	failure       error // of the latest round
}

// New returns a Keeper.
func New(cfg Config) *Keeper { return &Keeper{cfg: cfg} }

// Apply updates the node's Keys from an image, unless it has applied a newer image. It must be
// called before the image's replicas are opened. It does not block.
func (k *Keeper) Apply(img *metaimage.Image) {
	if k.cfg.Master == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.img != nil && img.Offset() <= k.img.Offset() {
		return
	}
	k.img = img
	currentVersion, nextVersion := keystate.Versions(img)
	if current, next := k.known(img, currentVersion), k.known(img, nextVersion); current != k.current || next != k.next {
		k.install(current, next)
	}
}

// known returns the image's ring with a version, or nil for version 0. The caller holds mu.
func (k *Keeper) known(img *metaimage.Image, version int64) *ring {
	if version == 0 {
		return nil
	}
	for _, r := range []*ring{k.current, k.next} {
		if r != nil && r.Version == version {
			return r
		}
	}
	r, err := decode(keystate.Ring(img, version))
	if err != nil { // a newer version wrote it: the ring counts, but cannot be opened
		r.Wrapped = &keystate.Wrapped{Version: version}
	}
	return r
}

// install makes two rings the node's rings. It opens them if it has their ring keys. The caller
// holds mu.
func (k *Keeper) install(current, next *ring) {
	k.current, k.next = k.tryKeys(current), k.tryKeys(next)
	if k.current != nil && k.current.keys != nil {
		k.open = []*ring{k.current} // until then, the older rings serve reads
	}
	if k.next != nil && k.next.keys != nil && !slices.Contains(k.open, k.next) {
		k.open = append(k.open, k.next)
	}
	view := seal.View{Active: k.current != nil}
	if k.current != nil {
		view.Sealing, view.Shredded = k.current.keys, k.current.shreddedIDs()
	}
	for _, r := range slices.Backward(k.open) {
		view.Opening = append(view.Opening, r.keys)
	}
	k.cfg.Keys.Set(view)
}

// tryKeys returns r, opened if an open ring has the same ring key. The caller holds mu.
func (k *Keeper) tryKeys(r *ring) *ring {
	for _, o := range k.open {
		if r != nil && r.keys == nil && slices.Equal(o.Key, r.Key) {
			if opened, err := r.opened(o.key); err == nil {
				return opened
			}
		}
	}
	return r
}

// rings applies the newest image, and returns it with its rings.
func (k *Keeper) rings() (img *metaimage.Image, current, next *ring) {
	k.Apply(k.cfg.Holder.Load())
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.img, k.current, k.next
}

// unwrap opens one of the node's rings with the master key, unless it is nil or open.
func (k *Keeper) unwrap(ctx context.Context, r *ring) error {
	if r == nil || r.keys != nil {
		return nil
	}
	if _, err := keystate.Decode(r.text); err != nil {
		return err
	}
	opened, err := r.unwrapped(ctx, k.cfg.Master)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	current, next := k.current, k.next
	if current == r {
		current = opened
	} else if next == r {
		next = opened
	}
	k.install(current, next)
	return nil
}

// Failure returns the reason why the node could not complete its work on the keys, or nil.
func (k *Keeper) Failure() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.failure
}

// noteFailure records the result of a round, and logs it if it is new.
func (k *Keeper) noteFailure(err error) {
	k.mu.Lock()
	was := k.failure
	k.failure = err
	k.mu.Unlock()
	if err != nil && (was == nil || was.Error() != err.Error()) {
		k.cfg.Events.Emit(Unavailable{Err: err})
	}
}

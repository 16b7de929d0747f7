package keyring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/waits"
)

const (
	// retryMin and retryMax limit the pause after a failure.
	retryMin = 100 * time.Millisecond
	retryMax = 5 * time.Second
	// waitMax limits the wait for a committed change to arrive, and for the object store.
	waitMax = 10 * time.Second
	// errorBytesMax limits the text of an error in a report.
	errorBytesMax = 1000
)

// errConflict means that a proposal was not based on the newest metadata.
const errConflict = kafka.ErrInvalidUpdateVersion

// controllerError is a failed request to the controller.
type controllerError struct{ error }

func (e controllerError) Unwrap() error { return e.error }
func (controllerError) Temporary() bool { return true }

// retry calls try until it returns anything but a temporary error.
func (k *Keeper) retry(ctx context.Context, try func() error) error {
	return k.policy().Retry(ctx, func() error {
		err := try()
		if !temporary(err) {
			k.noteFailure(nil)
			return err
		}
		if !errors.Is(err, errConflict) {
			k.noteFailure(err)
		}
		return waitAfter(err)
	})
}

func (k *Keeper) policy() waits.Policy {
	return waits.Policy{Clock: k.cfg.Clock, Backoff: retry.Between(retryMin, retryMax), Board: k.cfg.Waits}
}

// waitAfter names the wait that follows a failure. It returns nil if err is nil.
func waitAfter(err error) error {
	if errors.As(err, new(controllerError)) {
		return waits.For(waits.Controller, err)
	}
	return waits.For(waits.Keys, err)
}

// Settle prepares the node to serve the newest image. It waits while the master key is temporarily
// unavailable. It fails if the cluster uses encryption and the node cannot.
//
// A broker calls Settle before it registers, so the first broker of a new cluster starts encryption
// before any topic exists.
func (k *Keeper) Settle(ctx context.Context) error {
	img := k.cfg.Holder.Load()
	if k.cfg.Master == nil {
		current, _ := keystate.Versions(img)
		if _, reported := keystate.ReportOf(img, k.cfg.NodeID); reported || current != 0 {
			return fmt.Errorf("the cluster is encrypted: %w; set it as on the other nodes", errNoMaster)
		}
		return nil
	}
	if !k.cfg.Broker || img.Outdated() {
		return nil
	}
	err := k.retry(ctx, func() error { return k.settle(ctx) })
	if err != nil && k.node != nil {
		err = fmt.Errorf("%w. Add that master key to this node, and keep %s, which protects its metadata log", err, k.node.Master)
	}
	if err != nil {
		return fmt.Errorf("cannot open the cluster's key ring: %w", err)
	}
	return nil
}

func (k *Keeper) settle(ctx context.Context) error {
	k.work.Lock()
	defer k.work.Unlock()
	if err := k.create(ctx); err != nil {
		return err
	}
	_, current, next := k.rings()
	if current != nil {
		return k.unwrap(ctx, current)
	}
	if err := k.unwrap(ctx, next); err != nil {
		return err
	}
	if err := k.report(ctx, 0, nil); err != nil {
		return err
	}
	return k.await(ctx, func(img *metaimage.Image) bool { return keystate.Promote(img) == nil })
}

// create proposes the first ring, unless the cluster has a ring.
func (k *Keeper) create(ctx context.Context) error {
	img, current, next := k.rings()
	if current != nil || next != nil {
		return nil
	}
	r := firstRing(k.cfg.Entropy)
	if err := r.rekey(ctx, k.cfg.Master, k.cfg.Entropy, k.cfg.Clock.Wall()); err != nil {
		return err
	}
	return k.propose(ctx, img, r)
}

// Run keeps the node's keys up to date until ctx is canceled.
func (k *Keeper) Run(ctx context.Context) {
	sub := k.cfg.Holder.Subscribe()
	defer sub.Close()
	for ctx.Err() == nil {
		_ = k.policy().Retry(ctx, func() error { // fails only if ctx is canceled
			err := k.round(ctx)
			if ctx.Err() == nil && !errors.As(err, new(controllerError)) { // other events report a missing controller
				k.noteFailure(err)
			}
			return waitAfter(err)
		})
		select {
		case <-sub.Wake():
		case <-ctx.Done():
		}
	}
}

// round does all work that the newest image requires of this node.
func (k *Keeper) round(ctx context.Context) error {
	img := k.cfg.Holder.Load()
	if img.Outdated() {
		return nil
	}
	stored, storeErr := k.publish(ctx, img)
	k.work.Lock()
	defer k.work.Unlock()
	var err error
	if k.cfg.Broker {
		err = k.brokerRound(ctx, img)
	}
	_, current, _ := k.rings()
	err = cmp.Or(err, k.followMaster(ctx, current), storeErr)
	if errors.As(err, new(controllerError)) {
		return err
	}
	return cmp.Or(err, k.report(ctx, stored, err))
}

func (k *Keeper) brokerRound(ctx context.Context, img *metaimage.Image) error {
	if err := k.create(ctx); err != nil {
		return err
	}
	_, current, next := k.rings()
	err := cmp.Or(k.unwrap(ctx, current), k.unwrap(ctx, next), k.copyRing(current))
	k.announceRing()
	if err != nil || !k.isFirstBroker(img) {
		return err
	}
	return k.dropShredded(ctx)
}

// isFirstBroker reports whether this node is the unfenced broker with the lowest id, which does the
// work that the cluster needs only once.
func (k *Keeper) isFirstBroker(img *metaimage.Image) bool {
	for id, b := range img.Brokers() {
		if !b.Fenced {
			return id == k.cfg.NodeID && k.cfg.Broker
		}
	}
	return false
}

// publish writes the current ring to the object store if necessary. It returns the version that it
// wrote, or 0.
func (k *Keeper) publish(ctx context.Context, img *metaimage.Image) (int64, error) {
	version, _ := keystate.Versions(img)
	if k.cfg.Publish == nil || img.Entry(metaimage.EntryStoreID) == nil || !k.isFirstBroker(img) || keystate.Stored(img) >= version {
		return 0, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		k.cfg.Clock.Sleep(waitMax, ctx.Done())
	}()
	if err := k.cfg.Publish(ctx, img); err != nil {
		return 0, fmt.Errorf("cannot store the key ring: %w", err)
	}
	return version, nil
}

// report sends the node's report, unless the metadata already has it or the cluster has no ring.
func (k *Keeper) report(ctx context.Context, stored int64, failure error) error {
	img, current, next := k.rings()
	was, _ := keystate.ReportOf(img, k.cfg.NodeID)
	r := keystate.Report{Broker: k.cfg.Broker, Stored: max(was.Stored, stored)}
	if current == nil && next == nil {
		return nil
	}
	for _, x := range []*ring{current, next} {
		if x != nil && (x.keys != nil || !k.cfg.Broker) {
			r.Version = x.Version
		}
	}
	if k.node != nil {
		if r.Master = k.node.Master; current != nil && r.Master != current.Master {
			r.Followed = k.followed
		}
	}
	if failure != nil {
		text := failure.Error()
		r.Error = strings.ToValidUTF8(text[:min(len(text), errorBytesMax)], "")
	}
	if r == was {
		return nil
	}
	return k.commit(ctx, []metarecord.Entry{r.Entry(img, k.cfg.NodeID)})
}

// propose proposes a finished ring that is based on the rings of img.
func (k *Keeper) propose(ctx context.Context, img *metaimage.Image, r *ring) error {
	if len(r.text) > keystate.WrappedBytesMax {
		return fmt.Errorf("the key ring would exceed %d bytes", keystate.WrappedBytesMax)
	}
	return k.commit(ctx, keystate.Propose(img, r.text))
}

// commit commits entries, and waits until the node's image has the last of them.
func (k *Keeper) commit(ctx context.Context, entries []metarecord.Entry) error {
	if err := k.cfg.Commit(entries); err != nil {
		return controllerError{err}
	}
	last := entries[len(entries)-1]
	return k.await(ctx, func(img *metaimage.Image) bool { return img.NextEntry(last.Key, nil).Version > last.Version })
}

// await waits for an image that satisfies holds, and applies it.
func (k *Keeper) await(ctx context.Context, holds func(*metaimage.Image) bool) error {
	sub := k.cfg.Holder.Subscribe()
	defer sub.Close()
	timer := k.cfg.Clock.NewTimer(waitMax)
	defer timer.Stop()
	for !holds(k.cfg.Holder.Load()) {
		select {
		case <-sub.Wake():
		case <-timer.C():
			return controllerError{errors.New("timed out waiting for the metadata")}
		case <-ctx.Done():
			return controllerError{ctx.Err()}
		}
	}
	k.Apply(k.cfg.Holder.Load())
	return nil
}

package tier

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/base/retry"
)

// A store belongs to the cluster whose marker it contains. The marker's name holds the cluster id and
// a random store id, which the metadata also holds. A node uploads and deletes only while it finds
// that marker.

const (
	markerPrefix = "cluster-ids/"
	markerText   = "This object marks the store as belonging to a Moldau cluster. Do not delete it.\n"
	// probeTimeout limits each request of the check at startup on a node that can start without the
	// store.
	probeTimeout = 3 * time.Second
	// claimPause is the interval at which a node looks for the store id in its metadata.
	claimPause = 20 * time.Millisecond
	// firstUseAttempts is the number of attempts of each request without which a cluster cannot start for
	// the first time. The pause between them is the time in which Cloud Storage allows one change of an object.
	firstUseAttempts = 4
	firstUsePause    = time.Second
)

// ErrWrongStore means that the store is not the one that the cluster uses.
var ErrWrongStore = errors.New("wrong object store")

func marker(clusterID string, storeID []byte) string {
	return markerPrefix + clusterID + "." + string(storeID)
}

// errNoMarker means that the store belongs to no other cluster, but does not have this cluster's marker.
var errNoMarker = fmt.Errorf("%w: it does not contain the object", ErrWrongStore)

func missingMarker(name string) error {
	return fmt.Errorf("%w %s: use the URL that the cluster has used so far, or copy all objects from there. "+
		"If those objects are permanently lost, start the brokers with --set moldau.store.replacement.enable=true, and run moldau store replace", errNoMarker, name)
}

// CheckMarker returns an error unless a store has the marker that an image names, if it names one.
func CheckMarker(ctx context.Context, store object.Store, img *metaimage.Image) error {
	id := img.Entry(metaimage.EntryStoreID)
	if id == nil {
		return CheckOwner(ctx, store, img.ClusterID())
	}
	name := marker(img.ClusterID(), id.Value)
	_, err := store.Get(ctx, name, 0, object.ToEnd)
	if errors.Is(err, object.ErrNotFound) {
		return missingMarker(name)
	}
	return err
}

// Check verifies at startup that the node can use the store, and claims it for a cluster that has
// none. If the cluster has used the store before, only a wrong configuration is an error: an outage
// does not keep the node from serving its local logs.
func (s *Service) Check(ctx context.Context) error {
	img := s.cfg.Image()
	if s.cfg.Store == nil {
		return s.checkUnused(img)
	}
	established := img.Entry(metaimage.EntryStoreID) != nil
	client := &remote.Client{Store: s.cfg.Store, Clock: s.cfg.Clock, Context: ctx, Timeout: s.tuning.RequestTimeout}
	if established {
		client.Timeout = min(client.Timeout, probeTimeout)
	}
	err := s.tryFirstUse(client, func() error { return s.identify(client) })
	s.losses.note(err)
	if err == nil {
		err = s.checkHistory(client)
	}
	if err == nil {
		err = s.probe(client)
	}
	if err == nil && !established {
		err = s.tryFirstUse(client, func() error { return s.claim(client) })
	}
	switch {
	case err == nil || errors.Is(err, errNoClaim):
		return nil
	case errors.Is(err, errNoMarker) && s.Settings().Replacement:
		return nil // verifyLoop reports it
	case errors.Is(err, object.ErrNoBucket) && established:
		return fmt.Errorf("cannot use moldau.store.url %s: %w. If the store is permanently lost, create an empty one, "+
			"start the brokers with --set moldau.store.replacement.enable=true, and run moldau store replace", s.cfg.Store, err)
	case object.Misconfigured(err) || errors.Is(err, ErrWrongStore) || errors.Is(err, errOtherHistory):
		return fmt.Errorf("cannot use moldau.store.url %s: %w", s.cfg.Store, err)
	case established || s.cfg.Image().Entry(metaimage.EntryStoreID) != nil:
		return nil // verifyLoop reports the outage
	}
	return fmt.Errorf("cannot use moldau.store.url %s for the first time: %w: check the URL and the endpoint, and that the server is running", s.cfg.Store, err)
}

// tryFirstUse runs a step of the check at startup. While the cluster has no store, it repeats the step after
// a temporary error, because the node would exit. A timeout has waited long enough.
func (s *Service) tryFirstUse(c *remote.Client, step func() error) (err error) {
	for n := range retry.Between(firstUsePause, firstUsePause).Attempts(s.cfg.Clock, c.Context.Done()) {
		err = step()
		isFinal := object.Misconfigured(err) || errors.Is(err, ErrWrongStore) || errors.Is(err, errNoClaim) || errors.Is(err, remote.ErrTimeout)
		if err == nil || isFinal || n == firstUseAttempts || s.cfg.Image().Entry(metaimage.EntryStoreID) != nil {
			break
		}
	}
	return err
}

// checkUnused returns an error if a node without a store needs one.
func (s *Service) checkUnused(img *metaimage.Image) error {
	const remedy = "set moldau.store.url to s3://bucket/prefix or file:///path"
	if s.Settings().Required {
		return errors.New("remote.log.storage.system.enable is true, but the node has no object store: " + remedy)
	}
	for name, t := range img.Topics() {
		for _, p := range t.Partitions() {
			if p.Root != nil && p.Root.Tiered {
				return fmt.Errorf("topic %s uses tiered storage, but the node has no object store: %s, as on the other brokers", name, remedy)
			}
		}
	}
	return nil
}

// identify returns an error unless the store is the cluster's, or neither has been claimed.
func (s *Service) identify(c *remote.Client) error {
	id := s.cfg.Image().Entry(metaimage.EntryStoreID)
	if id != nil {
		if _, err := c.Get(marker(s.cfg.ClusterID, id.Value), 0, object.ToEnd); !errors.Is(err, object.ErrNotFound) {
			return err
		}
	}
	err := c.Each(markerPrefix, func(name string) error { return checkMarker(name, s.cfg.ClusterID) })
	if err == nil && id != nil {
		err = missingMarker(marker(s.cfg.ClusterID, id.Value))
	}
	return err
}

// checkMarker returns an error if the name is that of another cluster's marker.
func checkMarker(name, clusterID string) error {
	if cluster, _, _ := strings.Cut(name[len(markerPrefix):], "."); cluster != clusterID {
		return fmt.Errorf("%w: it belongs to the cluster %s, and this is the cluster %s. Keep the store, because it may hold that cluster's only backup. "+
			"If this node belongs to that cluster, mount its disk, or --join the cluster with new log directories. "+
			"If all disks of that cluster are lost, start with new log directories, --restore with this URL, and a new moldau.store.url. "+
			"For a cluster from 'moldau cluster init', give --restore and --store to that command. "+
			"For a separate cluster, use another bucket or prefix", ErrWrongStore, cluster, clusterID)
	}
	return nil
}

// CheckOwner returns an error if a store belongs to another cluster.
func CheckOwner(ctx context.Context, store object.Store, clusterID string) error {
	markers, err := object.ListAll(ctx, store, markerPrefix)
	for i := 0; err == nil && i < len(markers); i++ {
		err = checkMarker(markers[i].Name, clusterID)
	}
	return err
}

// probe tries each operation that the node needs. It also removes the objects of earlier probes.
func (s *Service) probe(c *remote.Client) error {
	prefix := fmt.Sprintf("%s/probe/%d/", s.cfg.ClusterID, s.cfg.NodeID)
	name, content := prefix+kafka.NewUUID(s.cfg.Entropy).String(), []byte("probe\n")
	for _, step := range []func() error{
		func() error { return c.Put(name, content) },
		func() error {
			got, err := c.Get(name, 0, object.ToEnd)
			if err == nil && !bytes.Equal(got, content) {
				err = fmt.Errorf("the store returned other bytes than were written to %s", name)
			}
			return err
		},
		func() error { return c.Delete(name) },
		func() error { return c.Each(prefix, c.Delete) },
	} {
		err := s.tryFirstUse(c, step)
		if err != nil {
			return err
		}
	}
	return nil
}

// errNoClaim means that the controller cannot record the store id yet.
var errNoClaim = errors.New("the cluster has not recorded its object store yet")

// claim marks the store and records its id in the metadata. If another node is faster, claim
// verifies that both have the same store.
func (s *Service) claim(c *remote.Client) error {
	if s.cfg.Image().Outdated() {
		return fmt.Errorf("%w, because some nodes run an older version", errNoClaim)
	}
	id := []byte(kafka.NewUUID(s.cfg.Entropy).String())
	if err := c.Put(marker(s.cfg.ClusterID, id), []byte(markerText)); err != nil {
		return err
	}
	entry := metarecord.Entry{Key: metaimage.EntryStoreID, Version: 1, Value: id}
	if _, err := s.cfg.Commit(&metarecord.NoOp{Entries: []metarecord.Entry{entry}}, s.tuning.RequestTimeout); errors.Is(err, kafka.ErrInvalidUpdateVersion) {
		_ = c.Delete(marker(s.cfg.ClusterID, id)) // an unused marker of this cluster is harmless
	} else if err != nil {
		return fmt.Errorf("%w: %w", errNoClaim, err)
	}
	for waited := time.Duration(0); s.cfg.Image().Entry(entry.Key) == nil; waited += claimPause {
		if waited > s.tuning.RequestTimeout || !s.cfg.Clock.Sleep(claimPause, c.Context.Done()) {
			return errNoClaim
		}
	}
	return s.identify(c)
}

// Recheck requests a verification of the store. It does not wait for the result.
func (s *Service) Recheck() { signal(s.recheck) }

// verifyLoop verifies the store periodically and after each failed job. While that fails, no job
// starts, so an outage costs one small request at a time.
func (s *Service) verifyLoop() {
	timer := s.cfg.Clock.NewTimer(0)
	defer timer.Stop()
	for pause := s.tuning.Interval; ; {
		select {
		case <-s.stop:
			return
		case <-s.recheck:
		case <-timer.C():
		}
		err := s.identify(s.client)
		if err == nil && s.cfg.Image().Entry(metaimage.EntryStoreID) == nil {
			err = s.claim(s.client)
		}
		if err == nil {
			err = s.checkHistory(s.client)
		}
		s.usable.Store(err == nil)
		if errors.Is(err, errOtherHistory) {
			s.cfg.OnFailure(err)
			return
		}
		s.losses.note(err)
		s.report(err)
		if err == nil {
			pause = s.tuning.Interval
			timer.Reset(s.tuning.BackoffMax)
			s.Wake()
		} else {
			timer.Reset(pause)
			pause = retry.Between(s.tuning.Interval, s.tuning.BackoffMax/4).Next(pause)
		}
	}
}

// report records the result of a verification. A node without a store reports that only while a
// topic is tiered.
func (s *Service) report(err error) {
	failed := err != nil && !errors.Is(err, errNoClaim)
	switch wasDown := s.down.Swap(failed); {
	case s.stopped() || s.cfg.Store == nil && s.checkUnused(s.cfg.Image()) == nil:
	case failed && s.losses.current.Load():
		s.cfg.Events.Emit(StoreUnavailable{Store: s.client.Store.String(), Err: withKeptSegments(err)})
	case failed:
		s.cfg.Events.Emit(StoreUnavailable{Store: s.client.Store.String(), Err: err})
	case wasDown:
		s.cfg.Events.Emit(StoreAvailable{Store: s.client.Store.String()})
	}
}

// noStore is the store of a node without moldau.store.url.
type noStore struct{}

var errNoStore = errors.New("this broker has no object store: set moldau.store.url as on the other brokers")

func (noStore) Put(context.Context, string, ...[]byte) error              { return errNoStore }
func (noStore) Get(context.Context, string, int64, int64) ([]byte, error) { return nil, errNoStore }
func (noStore) Delete(context.Context, string) error                      { return errNoStore }
func (noStore) String() string                                            { return "none" }

func (noStore) List(context.Context, string, string, int) ([]object.Info, error) {
	return nil, errNoStore
}

package keyring

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
)

// unreachable is a master key that cannot unwrap.
type unreachable struct{ reversing }

func (unreachable) Unwrap(context.Context, []byte, string) ([]byte, error) {
	return nil, errors.New("connection refused")
}

// kinds collects the kinds of events.
type kinds []string

func (k *kinds) Emit(e event.Event) { *k = append(*k, e.Kind()) }

func TestRingIsAnnouncedOnceItIsOpen(t *testing.T) {
	entropy, fsys := manual.NewEntropy(1), memfs.New()
	r := firstRing(entropy)
	err := errors.Join(r.rekey(t.Context(), reversing{}, entropy, 0), fsys.MkdirAll("data"))
	img, _, applyErr := metaimage.New("c").Apply(keystate.Restored(r.text), 0, 1)
	if err != nil || applyErr != nil {
		t.Fatal(err, applyErr)
	}
	var logged kinds
	k := New(Config{Broker: true, Master: unreachable{}, Keys: seal.NewKeys(entropy), FS: fsys, Dir: "data", Events: &logged, Holder: published.New(img)})
	err = k.brokerRound(t.Context(), img)
	if !errors.Is(err, seal.ErrKey) || len(logged) > 0 {
		t.Fatalf("without the master key: got %v and the events %v", err, logged)
	}
	k.cfg.Master = reversing{}
	err = errors.Join(k.brokerRound(t.Context(), img), k.brokerRound(t.Context(), img))
	if err != nil || !slices.Equal(logged, kinds{"key-ring-in-use"}) {
		t.Errorf("with the master key: got %v and the events %v", err, logged)
	}
}

package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

// Master is a master key. Its methods may be called concurrently. They make one attempt, and return
// when ctx is canceled. An error that a retry may fix has a method Temporary that returns true.
type Master interface {
	// Wrap encrypts a key with the newest master key, and returns the id of that master key. Ids
	// must differ if the master keys can be destroyed separately. They are not secret.
	Wrap(ctx context.Context, key []byte) (wrapped []byte, id string, err error)
	// Unwrap is the inverse of Wrap.
	Unwrap(ctx context.Context, wrapped []byte, id string) ([]byte, error)
}

// errNoMaster means that data is encrypted, but the node has no master key.
var errNoMaster = fmt.Errorf("%w: moldau.encryption.key is not set", seal.ErrKey)

// temporary reports whether a retry may fix an error.
func temporary(err error) bool {
	var t interface{ Temporary() bool }
	return errors.As(err, &t) && t.Temporary()
}

// ring is a key ring in both forms. It is not modified once it is shared.
type ring struct {
	*keystate.Wrapped
	text string // the encoding of Wrapped
	key  [seal.KeySize]byte
	keys *seal.Ring // nil until the ring is opened
}

// bodyContext is authenticated together with the body of a ring.
const bodyContext = "moldau key ring"

func decode(text string) (*ring, error) {
	w, err := keystate.Decode(text)
	return &ring{Wrapped: w, text: text}, err
}

// opened returns a copy of r that is decrypted with the ring key.
func (r *ring) opened(key [seal.KeySize]byte) (*ring, error) {
	body, ok := seal.NewCipher(key).Open(nil, r.Body, []byte(bodyContext))
	if !ok {
		return nil, fmt.Errorf("%w: master key %s returned a wrong ring key", seal.ErrKey, r.Master)
	}
	keys, err := seal.DecodeRing(body)
	return &ring{Wrapped: r.Wrapped, text: r.text, key: key, keys: keys}, err
}

// unwrapped returns a copy of r that is decrypted with the master key.
func (r *ring) unwrapped(ctx context.Context, master Master) (*ring, error) {
	if master == nil {
		return nil, fmt.Errorf("%w; master key %s is required", errNoMaster, r.Master)
	}
	key, err := master.Unwrap(ctx, r.Key, r.Master)
	if err == nil && len(key) != seal.KeySize {
		err = fmt.Errorf("the result has %d bytes", len(key))
	}
	if err != nil {
		return nil, fmt.Errorf("%w: master key %s: %w", seal.ErrKey, r.Master, err)
	}
	return r.opened([seal.KeySize]byte(key))
}

// firstRing returns a ring that has no ring key yet.
func firstRing(entropy clock.Entropy) *ring {
	return &ring{Wrapped: &keystate.Wrapped{Version: 1}, keys: seal.NewRing(entropy)}
}

// successor returns a modifiable copy of the open ring r, with the next version.
func (r *ring) successor() *ring {
	w := *r.Wrapped
	w.Version, w.Masters, w.Shredded = w.Version+1, slices.Clone(w.Masters), slices.Clone(w.Shredded)
	return &ring{Wrapped: &w, key: r.key, keys: r.keys.Clone()}
}

// rekey gives r a new ring key. It unwraps the key again, so that a missing permission is found
// before any data depends on the key.
func (r *ring) rekey(ctx context.Context, master Master, entropy clock.Entropy, wall int64) (err error) {
	entropy.Read(r.key[:])
	if r.Key, r.Master, err = master.Wrap(ctx, slices.Clone(r.key[:])); err != nil {
		return fmt.Errorf("%w: cannot wrap a key: %w", seal.ErrKey, err)
	}
	r.KeyVersion, r.WrappedMs = r.Version, wall
	r.noteMasters(r.Master)
	r.finish(entropy)
	_, err = r.unwrapped(ctx, master)
	return err
}

func (r *ring) noteMasters(ids ...string) {
	for _, id := range ids {
		if !slices.Contains(r.Masters, id) {
			r.Masters = append(r.Masters, id)
		}
	}
}

// finish encrypts and encodes r after it was modified.
func (r *ring) finish(entropy clock.Entropy) {
	r.Body = seal.NewCipher(r.key).Seal(nil, r.keys.Encode(), []byte(bodyContext), entropy)
	r.text = r.Encode()
}

// view returns the View in which the open ring r is the only ring.
func (r *ring) view() seal.View {
	return seal.View{Active: true, Sealing: r.keys, Opening: []*seal.Ring{r.keys}, Shredded: r.shreddedIDs()}
}

func (r *ring) shreddedIDs() (ids []kafka.UUID) {
	for _, x := range r.Shredded {
		if id, err := kafka.ParseUUID(x.ID); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// readRing reads a file that holds a ring.
func readRing(fsys vfs.FS, path string) (*ring, error) {
	text, err := vfs.ReadFile(fsys, path, keystate.WrappedBytesMax)
	if err != nil {
		return nil, err
	}
	r, err := decode(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// forReading returns Keys that open the data of r, but seal nothing.
func (r *ring) forReading(ctx context.Context, master Master) (*seal.Keys, error) {
	r, err := r.unwrapped(ctx, master)
	if err != nil {
		return nil, err
	}
	return r.readingKeys(), nil
}

// readingKeys is forReading for an open ring.
func (r *ring) readingKeys() *seal.Keys {
	keys, view := seal.NewKeys(nil), r.view()
	view.Sealing = nil
	keys.Set(view)
	return keys
}

// OpenFile returns Keys that open the data of the ring in a NodeFile or a ClusterFile.
func OpenFile(ctx context.Context, fsys vfs.FS, path string, master Master) (*seal.Keys, error) {
	r, err := readRing(fsys, path)
	if err != nil {
		return nil, err
	}
	return r.forReading(ctx, master)
}

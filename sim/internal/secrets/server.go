package secrets

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Server is a key server with numbered master keys. It implements broker.MasterKey.
type Server struct {
	mu        sync.Mutex
	newest    int
	destroyed []string
	down      bool
	ringKeys  [][]byte // all keys that were wrapped
}

type outage struct{}

func (outage) Error() string   { return "the key server is down" }
func (outage) Temporary() bool { return true }

// SetDown starts or ends an outage.
func (s *Server) SetDown(down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = down
}

// AddKey creates the master key that wraps from now on.
func (s *Server) AddKey() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest++
}

// Destroy makes master keys unusable.
func (s *Server) Destroy(ids ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.destroyed = append(s.destroyed, ids...)
}

// mask wraps and unwraps a key. It only has to hide the key from a search of the disks.
func mask(key []byte, id string) []byte {
	pad := sha256.Sum256([]byte(id))
	subtle.XORBytes(pad[:], pad[:], key)
	return pad[:]
}

// Wrap implements broker.MasterKey.
func (s *Server) Wrap(_ context.Context, key []byte) ([]byte, string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return nil, "", outage{}
	}
	id := fmt.Sprint("sim:", s.newest)
	s.ringKeys = append(s.ringKeys, slices.Clone(key))
	return mask(key, id), id, nil
}

// Unwrap implements broker.MasterKey.
func (s *Server) Unwrap(_ context.Context, wrapped []byte, id string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.down:
		return nil, outage{}
	case slices.Contains(s.destroyed, id):
		return nil, errors.New("the key was destroyed")
	}
	return mask(wrapped, id), nil
}

func (s *Server) wrappedKeys() [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ringKeys)
}

// Clone returns an available server with the keys that exist now.
func (s *Server) Clone() *Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &Server{newest: s.newest, destroyed: slices.Clone(s.destroyed)}
}

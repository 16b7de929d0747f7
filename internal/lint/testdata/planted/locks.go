// in: broker/request/server

package server

import (
	"sync"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

type store struct {
	clock clock.Clock
	file  vfs.File
	over  chan struct{}
	all   sync.WaitGroup

	once sync.Once
	mu   sync.Mutex
	rw   sync.RWMutex
}

func (s *store) held(p []byte) (err error) {
	s.mu.Lock()
	_ = s.clock.Mono()           // want "holds s.mu while it may wait for (clock.Clock).Mono"
	_, _ = s.file.ReadAt(p, 0)   // want "(io.ReaderAt).ReadAt"
	s.through(p)                 // want "(*broker/request/server.store).through: (*broker/request/server.store).write: (io.WriterAt).WriteAt"
	<-s.over                     // want "a channel"
	s.all.Wait()                 // want "(*sync.WaitGroup).Wait"
	<-make(chan int)             // want "a channel"
	_ = s.file.Name()            // which it knows
	go func() { s.write(p) }()   // which holds nothing
	later := func() { <-s.over } // nor does this
	s.mu.Unlock()
	later()
	return s.write(p)
}

func (s *store) deferred(p []byte) error {
	s.rw.RLock()
	defer s.rw.RUnlock()
	defer s.file.Close() // want "(disk/vfs.File).Close"
	select {
	case <-s.over:
	default:
	}
	select { // want "holds s.rw while it may wait for a select"
	case <-s.over:
	case s.over <- struct{}{}:
	}
	return s.write(p) // want "(*broker/request/server.store).write: (io.WriterAt).WriteAt"
}

func (s *store) branches(p []byte, well bool) {
	s.mu.Lock()
	if !well {
		s.mu.Unlock()
		s.write(p)
		return
	}
	switch {
	case len(p) == 0:
		s.mu.Unlock()
	case s.write(p) == nil: // want "WriteAt"
		s.mu.Unlock()
	default:
		s.mu.Unlock()
	}
	s.write(p)
	for range 3 {
		s.mu.Lock()
		s.write(p) // want "WriteAt"
		s.mu.Unlock()
		s.write(p)
	}
}

func (s *store) end() {
	s.once.Do(func() { close(s.over) })
	s.once.Do(func() {
		s.all.Wait() // want "holds s.once while"
	})
	s.once.Do(s.closeFile) // want "holds s.once while"
	s.closeFile()
}

// wait releases mu, which the caller holds, while it waits.
func (s *store) wait() {
	s.mu.Unlock()
	<-s.over
	s.mu.Lock()
}

func (s *store) waits() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wait()
}

// device has two implementations, of which one waits.
type device interface{ through(p []byte) }

func (s *store) any(d device, p []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d.through(p) // want "(*broker/request/server.store).through"
}

func (s *store) through(p []byte)     { s.write(p) }
func (s *store) closeFile()           { _ = s.file.Close() }
func (s *store) write(p []byte) error { _, err := s.file.WriteAt(p, 0); return err }

package logdir

import (
	"cmp"
	"slices"
	"sync"
)

// fileSyncs shares the failure of a sync among all syncs of one file. The committer and the background
// lane use the same descriptor, on which the kernel reports lost data to only one of them (K2).
type fileSyncs struct {
	mu      sync.Mutex
	running []chan struct{} // each is closed when its sync has returned
	err     error           // of the first failed sync
}

// do calls a function that syncs the file. It also fails if an earlier or a concurrent sync has failed.
func (s *fileSyncs) do(call func() error) error {
	s.run(call)
	s.mu.Lock()
	others := slices.Clone(s.running)
	s.mu.Unlock()
	for _, done := range others {
		<-done
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

func (s *fileSyncs) run(call func() error) {
	done, err := make(chan struct{}), ErrOffline // if the call does not return
	s.mu.Lock()
	s.running = append(s.running, done)
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running = slices.DeleteFunc(s.running, func(c chan struct{}) bool { return c == done })
		s.err = cmp.Or(s.err, err)
		close(done)
	}()
	err = call()
}

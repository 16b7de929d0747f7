package server

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	// SlowFrom is the duration at which a request is considered slow.
	SlowFrom = 250 * time.Millisecond
	// SlowMax is the number of slow requests that a server retains.
	SlowMax = 100
)

// SlowRequest is a request that took SlowFrom or longer.
type SlowRequest struct {
	Key      int16
	Follower bool // a follower's Fetch
	Listener string
	Host     string
	Client   healthapi.Party
	Ended    clock.Mono
	Times    [Phases]time.Duration
}

// slowRequests holds the latest slow requests, oldest first.
type slowRequests struct {
	mu   sync.Mutex
	list []SlowRequest
}

// slow reports whether a request was slow. It ignores the time that a fetch waits for records and
// that a group member waits for other members, because the client requested those waits.
func slow(kind int16, took *[Phases]time.Duration) bool {
	switch kind {
	case keyFetch, int16(kmsg.JoinGroup), int16(kmsg.SyncGroup):
		return took[Total]-took[Remote] >= SlowFrom
	case followerFetches: // these overlap, so they wait for each other too
		return took[Local]+took[ResponseSend] >= SlowFrom
	}
	return took[Total] >= SlowFrom
}

func (s *slowRequests) add(r SlowRequest) {
	if r.Key == followerFetches {
		r.Key, r.Follower = keyFetch, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.list) == SlowMax {
		s.list = slices.Delete(s.list, 0, 1)
	}
	s.list = append(s.list, r)
}

func (s *slowRequests) all() []SlowRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.list)
}

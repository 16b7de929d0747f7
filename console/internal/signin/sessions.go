package signin

import (
	"encoding/hex"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	cookieName  = "moldau-session"
	sessionsMax = 10_000
	idleTime    = 12 * time.Hour // an unused session expires after this time
	idBytes     = 32
)

// session is the state of a signed-in browser.
type session struct {
	name         string     // the username to display
	header       string     // value of the Authorization header
	refreshToken string     // the refresh token, if any
	expires      clock.Mono // when the token expires; 0 means never
	used         clock.Mono
	// renewing is held while the token is being refreshed.
	renewing *longlock.Lock
}

// sessions holds all sessions, keyed by cookie value.
type sessions struct {
	clock   clock.Clock
	entropy clock.Entropy

	mu  sync.Mutex
	all map[string]session
}

// secret returns an unguessable random string.
func secret(from clock.Entropy) string {
	b := make([]byte, idBytes)
	from.Read(b)
	return hex.EncodeToString(b)
}

// add starts a session.
func (s *sessions) add(one session) (id string) {
	id, one.used, one.renewing = secret(s.entropy), s.clock.Mono(), new(longlock.Lock)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) >= sessionsMax {
		s.evict(one.used)
	}
	s.all[id] = one
	return id
}

// evict removes the idle sessions or, if there are none, the least recently used session.
func (s *sessions) evict(now clock.Mono) {
	oldest := ""
	for id, one := range s.all { //det:ok either of two equally old sessions may be evicted
		if now.Sub(one.used) > idleTime {
			delete(s.all, id)
		} else if oldest == "" || one.used < s.all[oldest].used {
			oldest = id
		}
	}
	if len(s.all) >= sessionsMax {
		delete(s.all, oldest)
	}
}

// of returns the session of a request.
func (s *sessions) of(r *http.Request) (id string, one session, ok bool) {
	cookie, err := r.Cookie(cookieName)
	if err != nil {
		return "", one, false
	}
	now := s.clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	if one, ok = s.all[cookie.Value]; !ok {
		return "", one, false
	}
	if now.Sub(one.used) > idleTime {
		delete(s.all, cookie.Value)
		return "", one, false
	}
	one.used = now
	s.all[cookie.Value] = one
	return cookie.Value, one, true
}

// renew stores a new token in a session, unless the session has ended.
func (s *sessions) renew(id string, token session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if one, ok := s.all[id]; ok {
		one.header, one.refreshToken, one.expires = token.header, token.refreshToken, token.expires
		s.all[id] = one
	}
}

func (s *sessions) end(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, id)
}

// endAll ends the sessions that have an Authorization header value.
func (s *sessions) endAll(header string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(_ string, one session) bool { return one.header == header })
}

package server

import "sync/atomic"

// Account is the user whose password or delegation token has authenticated a connection.
type Account struct {
	Name string
	// ChangesUsers is set while the connection's last request is one that can remove a user.
	ChangesUsers atomic.Bool
}

// Revoke closes the connections of the accounts for which removed returns true. It does not wait for their
// requests, because a waiting fetch would deliver new records. Only a client that may have removed its own user
// still gets its response.
func (s *Server) Revoke(removed func(account string) bool) {
	for _, c := range s.open() {
		account := c.Account.Load()
		switch {
		case account == nil || !removed(account.Name):
		case account.ChangesUsers.Load():
			s.drainDeadline.CompareAndSwap(0, int64(s.cfg.Clock.Mono().Add(drainTimeout)))
			c.draining.Store(true)
			_ = c.tc.SetReadTimeout(1) // as in SendAway
		default:
			c.evict(Refused{Text: "the user " + account.Name + " was removed"})
		}
	}
}

package access

import (
	"github.com/moldau/moldau/broker/policy/sasl"
)

// checkBearer validates an OAuth token, and notes its groups and its expiry.
func (l *Logins) checkBearer(listener string, in *login, token string) (user string, err error) {
	switch {
	case l.cfg.TokenWithGroups != nil:
		user, in.groups, in.expires, err = l.cfg.TokenWithGroups(listener, token)
	case l.cfg.Token != nil:
		user, in.expires, err = l.cfg.Token(listener, token)
	default:
		return "", sasl.ErrRefused
	}
	return user, err
}

// AssignsGroups reports whether the clients of some listener get user groups. l may be nil.
func (l *Logins) AssignsGroups() bool {
	if l == nil {
		return false
	}
	for _, of := range l.cfg.Of { //det:ok any match
		if of.Groups {
			return true
		}
	}
	return false
}

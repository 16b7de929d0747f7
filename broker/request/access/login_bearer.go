package access

import (
	"errors"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

var errGroupsLevel = errors.New(usergroups.ClaimProperty + " requires cluster level 3: run 'moldau cluster finalize', or remove the property from the brokers")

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
	if err == nil && (in.of.Groups || in.groups != "") && !allowsGroups(l.cfg.Image()) {
		return "", errGroupsLevel
	}
	return user, err
}

func allowsGroups(img *metaimage.Image) bool {
	return img != nil && img.Level() >= metaimage.LevelUserGroups
}

// AssignsGroups reports whether the clients of some listener get user groups. l may be nil.
func (l *Logins) AssignsGroups(img *metaimage.Image) bool {
	if l == nil || !allowsGroups(img) {
		return false
	}
	for _, of := range l.cfg.Of { //det:ok any match
		if of.Groups {
			return true
		}
	}
	return false
}

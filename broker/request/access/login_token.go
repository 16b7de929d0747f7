package access

import (
	"encoding/base64"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/sasl"
)

// tokenCredential returns the SCRAM credential of a delegation token.
func (l *Logins) tokenCredential(in *login, mechanism, id string) (sasl.Credential, bool) {
	if in.token = id; l.storedToken(id) == nil {
		return sasl.Credential{}, false
	}
	password := base64.StdEncoding.EncodeToString(sasl.TokenHMAC(l.cfg.TokenSecret, id))
	c, err := l.tokens.Derive(mechanism, password, []byte("moldau token "+id), ownIterations)
	return c, err == nil
}

// storedToken returns a delegation token from the metadata, or nil.
func (l *Logins) storedToken(id string) *metarecord.DelegationToken {
	img := l.cfg.Image()
	if img == nil || l.cfg.TokenSecret == "" {
		return nil
	}
	return img.Token(id)
}

// tokenUser returns the owner and the expiry time of a token whose password the client has proved.
// Only such a client learns that the token has expired.
func (l *Logins) tokenUser(id string) (owner acl.Principal, expires time.Time, err error) {
	t := l.storedToken(id)
	if t == nil { // it was removed during the exchange
		return owner, expires, sasl.ErrRefused
	}
	if t.ExpirationTimestamp < l.cfg.Clock.Wall() {
		return owner, expires, errors.New("the delegation token has expired")
	}
	return tokenPrincipal(t.Owner), time.UnixMilli(min(t.ExpirationTimestamp, l.cfg.Clock.Wall()+tokenSessionMax.Milliseconds())), nil
}

// tokenSessionMax limits the session of a token that practically never expires, so that the
// session's deadline does not overflow.
const tokenSessionMax = 10 * 365 * 24 * time.Hour

// tokenPrincipal parses a principal in a token record.
func tokenPrincipal(text string) acl.Principal {
	kind, name, _ := strings.Cut(text, ":")
	return acl.Principal{Type: kind, Name: name}
}

// TokenKeyMismatch is the event for a delegation token that the controller signed with another
// secret key than this node has.
type TokenKeyMismatch struct{}

// Kind returns the name of the event.
func (TokenKeyMismatch) Kind() string { return "token-key-mismatch" }

// Level returns slog.LevelError.
func (TokenKeyMismatch) Level() slog.Level { return slog.LevelError }

// Attrs returns the repair.
func (TokenKeyMismatch) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("repair", "set the same delegation.token.secret.key on all brokers and controllers")}
}

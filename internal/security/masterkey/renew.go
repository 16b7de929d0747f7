package masterkey

import (
	"context"
	"errors"
	"time"

	"github.com/moldau/moldau/internal/security/identity"
)

// Renewal is the state of the credentials of a master key. A zero time means "never".
type Renewal struct {
	// Due is when Renew must be called again.
	Due time.Time
	// Expires is when a credential expires that only an operator can replace.
	Expires time.Time
}

// Renew extends the Vault tokens of a key from Open.
func Renew(ctx context.Context, key Key) (all Renewal, err error) {
	keys, _ := key.(list)
	for _, p := range keys {
		if t, ok := p.(*transit); ok {
			r, failure := t.auth.renew(ctx)
			all = Renewal{identity.Earliest(all.Due, r.Due), identity.Earliest(all.Expires, r.Expires)}
			err = errors.Join(err, failure)
		}
	}
	return all, err
}

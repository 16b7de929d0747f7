package diagnosis

import (
	"context"
	"time"

	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/security/masterkey"
)

const (
	// keyInterval is the longest time between two probes of the master key.
	keyInterval = 5 * time.Minute
	// keyPauseMin is the shortest time between two renewals.
	keyPauseMin = time.Second
)

// MaintainKey renews the credentials of the master key, and probes the key, until ctx is done.
func (h *Handler) MaintainKey(ctx context.Context) {
	k := &h.key
	if k.MasterKey == nil {
		return
	}
	for {
		renewal, err := masterkey.Renew(ctx, k.MasterKey)
		if ctx.Err() != nil {
			return
		}
		identity.Report(k.owner, "renewal", renewal.Expires, err)
		pause := keyInterval
		if known, failure := k.check(h.Clock); err != nil || failure != nil {
			pause = keyFresh
		} else if !known {
			pause = time.Minute
		}
		if !renewal.Due.IsZero() {
			pause = min(pause, max(time.Until(renewal.Due), keyPauseMin))
		}
		if !h.Clock.Sleep(pause, ctx.Done()) {
			return
		}
	}
}

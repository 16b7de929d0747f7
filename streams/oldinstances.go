package streams

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/base/sleep"
)

const (
	// oldInstanceWait is how long a start waits for incompatible instances of version 0.5.0. An instance that was
	// killed stays in its group for sessionTimeout.
	oldInstanceWait  = sessionTimeout + 2*time.Second
	oldInstancePause = 500 * time.Millisecond
)

// awaitOldInstances returns an error if the application cannot switch to the defaults of 0.6.0. The group would
// reject the instance too, but only after it has created its topics.
func (a *App) awaitOldInstances(ctx context.Context, adm *kadm.Client) error {
	if !a.built.ChangedDefaults {
		return nil
	}
	for began := time.Now(); ; {
		host, found := a.oldInstance(ctx, adm)
		if !found {
			return nil
		}
		if time.Since(began) > oldInstanceWait {
			return fmt.Errorf("the application %q now uses watermarks or a grace period for joins, but an instance of "+
				"an earlier version runs on %s: stop all such instances, and then start this one, which keeps their "+
				"state", a.built.App, host)
		}
		err := sleep.For(ctx, oldInstancePause)
		if err != nil {
			return err
		}
	}
}

// oldInstance returns the host of a member from before revision06 that has another topology.
func (a *App) oldInstance(ctx context.Context, adm *kadm.Client) (host string, found bool) {
	ctx, cancel := context.WithTimeout(ctx, gapTimeout)
	defer cancel()
	groups, _ := adm.DescribeGroups(ctx, a.built.App) // without a response, the group makes the check
	for _, m := range groups[a.built.App].Members {
		var info subscriptionInfo
		meta, ok := m.Join.AsConsumer()
		if !ok || json.Unmarshal(meta.UserData, &info) != nil {
			continue
		}
		if info.Revision < revision06 && info.Topology != a.fingerprint {
			return m.ClientHost, true
		}
	}
	return "", false
}

package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// RequireLevel checks that a cluster is recent enough for this version. It must succeed before the service
// changes anything in that cluster. If the level is too low, RequireLevel also cancels the context of
// Definition.Run, and the service exits with that error. The caller may retry any other error.
//
// Run cannot make this check itself, because each service waits for an unreachable cluster in its own way.
func (h *Host) RequireLevel(ctx context.Context, cluster *kgo.Client) error {
	_, err := clusterlevel.Require(ctx, cluster)
	if errors.Is(err, clusterlevel.ErrTooOld) {
		h.fail(fmt.Errorf("cannot use %v: %w", cluster.OptValue(kgo.SeedBrokers), err))
	}
	return err
}

package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// ErrMirrorOwns matches the error for a change that a mirror would undo.
var ErrMirrorOwns = errors.New("a mirror owns the property")

// checkOwner rejects a change of a property that a mirror copies to a mirror topic (ADR 0087).
func (c *Client) checkOwner(ctx context.Context, r ConfigResource, changes []kadm.AlterConfig) error {
	i := slices.IndexFunc(changes, func(change kadm.AlterConfig) bool { return slices.Contains(mirrorinfo.CopiedConfigs(), change.Name) })
	if i < 0 || r.Type != kmsg.ConfigResourceTypeTopic {
		return nil
	}
	entries, _ := c.DescribeConfigs(ctx, r) // the change reports the cause of a failure
	for _, e := range entries {
		if e.Name == mirrorapi.StateConfig && mirrorapi.State(orEmpty(e.Value)).ReadOnly() {
			return detailf(ErrMirrorOwns, "a mirror copies %s of %s: change it in the source, or after the promotion", changes[i].Name, r)
		}
	}
	return nil
}

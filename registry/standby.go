package registry

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// errCopying reports that the topic may lack schemas which the registry has served before a reload.
var errCopying = errors.New("it is a mirror topic that has neither caught up nor been promoted")

// loadMirror reads a read-only mirror topic to its current end. After a reload, it fails until the
// mirror has caught up, because clients take status 404 for a schema as final.
func (r *registry) loadMirror(ctx context.Context, client *kgo.Client) error {
	if r.journal.reader.Reloading() {
		err := r.checkCopied(ctx, client)
		if err != nil {
			return err
		}
	}
	r.host.Logger.Info("the topic is read-only, as a mirror topic is; changes fail until it is promoted", "topic", r.journal.topic)
	return r.journal.reader.CatchUp(ctx, nil)
}

// checkCopied fails unless a mirror reports that the topic has all records of its source.
func (r *registry) checkCopied(ctx context.Context, client *kgo.Client) error {
	source, err := r.journal.reader.MirrorSource(ctx)
	if err != nil {
		return err
	}
	mirrors, err := mirrorinfo.Read(ctx, client, r.host.Clock.Wall())
	if err != nil {
		return fmt.Errorf("it is a mirror topic whose lag is unknown: %w", err)
	}
	for _, m := range mirrors {
		for _, t := range m.Topics {
			if t.Topic == r.journal.topic && t.Generation == source.Generation && t.CaughtUp() {
				return nil
			}
		}
	}
	return errCopying
}

package broker

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// unfence asks the controller to unfence this broker, and waits until the broker has taken over the
// leadership of its partitions.
func (b *Broker) unfence(ctx context.Context) error {
	b.uplink.SetReady()
	if err := b.uplink.WaitUnfenced(ctx.Done()); err != nil {
		return fmt.Errorf("unfence broker %d: %w", b.cfg.Settings.NodeID, err)
	}
	node := b.cfg.Settings.NodeID
	err := b.awaitImage(ctx, "its unfencing", func(img *metaimage.Image) bool {
		me := img.Broker(node)
		return me != nil && !me.Fenced
	})
	b.awaitApplied(b.holder.Load().Offset(), syncedWaitMax)
	return err
}

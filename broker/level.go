package broker

import (
	"context"
	"fmt"
	"strings"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// awaitLevel waits until a cluster of an older release has reached metaimage.LevelOldest, and logs the
// nodes that prevent that. All later steps of the start, and all requests, rely on that level.
func (b *Broker) awaitLevel(ctx context.Context) error {
	if !b.holder.Load().Outdated() || b.underKafka() {
		return nil
	}
	sub := b.holder.Subscribe()
	defer sub.Close()
	timer := b.cfg.Clock.NewTimer(reportWaitingAfter)
	defer timer.Stop()
	var reported event.Event
	for b.holder.Load().Outdated() {
		select {
		case <-sub.Wake():
		case err := <-b.failed:
			return err
		case <-ctx.Done():
			return fmt.Errorf("stopped while waiting for cluster level %d", metaimage.LevelOldest)
		case <-timer.C():
			img := b.holder.Load()
			nodes := strings.Join(img.NodesBelow(metaimage.LevelOldest), ", ")
			waiting := bootstrap.WaitingForLevel{Current: img.Level(), Nodes: nodes}
			if waiting != reported {
				b.cfg.Events.Emit(waiting)
			}
			reported = waiting
			timer.Reset(reportWaitingAfter)
		}
	}
	return nil
}

// Package drill lets a service find out whether its cluster is a restored copy of a cluster that may
// still be running. The service must then not act on other systems until an operator allows it.
package drill

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// Remedy tells the operator how to end a drill.
const Remedy = "to resume, run: moldau config alter broker --delete " + backupapi.DrillProperty

// pollInterval is the time between two checks during a drill.
const pollInterval = time.Second

// Active reports whether the cluster has backupapi.DrillProperty. It needs no permission, and is false for
// other Kafka clusters. After an error, the caller must try again.
func Active(ctx context.Context, client kmsg.Requestor) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1"
	backupapi.MarkDrill(&req.UnknownTags)
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return false, fmt.Errorf("check for a drill: %w", err)
	}
	return backupapi.HasDrill(&resp.UnknownTags), nil
}

// Await waits while the cluster is a drill, and calls paused once before it does. It returns an error only
// if its first check fails or ctx ends.
func Await(ctx context.Context, client kmsg.Requestor, c clock.Clock, paused func()) error {
	active, err := Active(ctx, client)
	if !active {
		return err
	}
	paused()
	for active || err != nil {
		if !c.Sleep(pollInterval, ctx.Done()) {
			return context.Cause(ctx)
		}
		active, err = Active(ctx, client)
	}
	return nil
}

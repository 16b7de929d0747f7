package distributed

import (
	"context"
	"encoding/json"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/client/kafkaclient/drill"
	"github.com/moldau/moldau/internal/service"
)

// drillKey is the key of the record in the configuration topic that names the cluster in which the
// connectors were paused for a drill. Other workers ignore it.
const drillKey = "moldau-drill"

type drillRecord struct {
	Cluster string `json:"cluster"`
}

// drillGuard pauses the restored connectors of a drill once, so that an operator can resume each of them.
type drillGuard struct {
	clusterID string
	state     *herder.Store
	paused    atomic.Bool
}

// takeConfig is Store.TakeConfig, and also reads drillKey.
func (g *drillGuard) takeConfig(key, value []byte, at int64) {
	if string(key) == drillKey {
		var r drillRecord
		g.paused.Store(json.Unmarshal(value, &r) == nil && r.Cluster == g.clusterID)
	}
	g.state.TakeConfig(key, value, at)
}

// pause must succeed before the worker joins its group. It retries until ctx is canceled.
func (g *drillGuard) pause(ctx context.Context, h *service.Host, client *kgo.Client, configs *journal.Journal) error {
	for !g.paused.Load() {
		active, err := drill.Active(ctx, client)
		if err == nil && !active {
			return nil
		}
		if err == nil {
			err = g.write(ctx, h, configs)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			h.Unready("checking for a drill: " + err.Error())
			h.Logger.Warn("cannot check for a drill yet", "error", err)
			h.Clock.Sleep(connectBackoff, ctx.Done())
		}
	}
	return nil
}

// write writes drillKey only after all target states, so that the next start completes an interrupted attempt.
func (g *drillGuard) write(ctx context.Context, h *service.Host, configs *journal.Journal) error {
	var names []string
	var entries []journal.Entry
	connectors := g.state.Connectors()
	for _, name := range sdk.SortedKeys(connectors) {
		if connectors[name].Target == worker.Running {
			names = append(names, name)
			entries = append(entries, journal.Entry{Key: "target-state-" + name, Value: []byte(`{"state":"PAUSED","state.v2":"PAUSED"}`)})
		}
	}
	err := configs.Write(ctx, entries...)
	if err != nil {
		return err
	}
	h.Logger.Warn("this cluster is a drill, so the restored connectors are paused; resume each with 'moldau connector resume'", "connectors", names)
	value, _ := json.Marshal(drillRecord{g.clusterID}) // a plain struct
	err = configs.Write(ctx, journal.Entry{Key: drillKey, Value: value})
	if err != nil {
		return err
	}
	return configs.Barrier(ctx)
}

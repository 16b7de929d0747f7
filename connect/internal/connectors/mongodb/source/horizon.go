package source

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/internal/horizon"
)

// scopeName is the field of the horizon that holds the scope of its stream.
const scopeName = "scope"

// Horizon implements horizon.Source. The horizon is a witness.
func (t *task) Horizon() *horizon.Horizon { return t.horizon }

func (p *plan) scope() string { return p.database + "." + p.collection }

// restoreHorizon continues with the stored horizon, or deletes it if it does not apply.
func (t *task) restoreHorizon() {
	t.horizon = horizon.New(t.Task, cmp.Or(t.partition["server_id"], t.partition["ns"]), t.wait)
	stored := t.horizon.Stored()
	if text, ok := stored[witnessName].(string); ok && t.at.token != nil && stored[scopeName] == t.scope() {
		t.at.latest = bson.D("_data", text)
	} else {
		t.horizon.Set(nil)
	}
}

// coverStream moves the horizon to the last change that the stream has read.
func (t *task) coverStream(more bool) {
	t.cover(t.at.witness, more)
}

func (t *task) cover(witness bson.Doc, more bool) {
	if follows(witness, t.at.latest) {
		t.at.latest = witness
		t.horizon.Advance(map[string]any{witnessName: string(dataOf(t.at.latest)), scopeName: t.scope()}, time.Unix(client.TokenTime(t.at.latest)>>32, 0), more)
	}
}

// coverCopy moves the horizon past the changes that a copy has seen so far. They are ahead of the
// stream, so a second stream reads their tokens.
func (t *task) coverCopy(ctx context.Context) error {
	if t.copiesOnly || client.TokenTime(t.at.token) == 0 {
		return nil
	}
	end, err := clusterTime(ctx, t.conn)
	if err == nil && t.ahead == nil {
		t.ahead, err = t.probe(ctx, max(client.TokenTime(t.at.token), client.TokenTime(t.at.latest)))
	}
	for err == nil && !t.ahead.Done() {
		err = t.ahead.Fetch(ctx, probeEvents, time.Millisecond)
		if err != nil {
			break
		}
		for _, d := range slices.Backward(t.ahead.Batch) {
			if changesDocument(d.Get("operationType").Text()) {
				t.cover(bson.D("_data", d.Get("_id", "_data")), true)
				break
			}
		}
		if len(t.ahead.Batch) == 0 || client.TokenTime(t.ahead.Token) >= end {
			break
		}
	}
	return err
}

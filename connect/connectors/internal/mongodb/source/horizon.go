package source

import (
	"cmp"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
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
	if follows(t.at.witness, t.at.latest) {
		t.at.latest = t.at.witness
		t.horizon.Advance(map[string]any{witnessName: string(dataOf(t.at.latest)), scopeName: t.scope()}, time.Unix(tokenTime(t.at.latest)>>32, 0), more)
	}
}

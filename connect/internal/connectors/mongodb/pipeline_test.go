package mongodb_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestPipelineHidesRename replaces a collection while the user's pipeline removes the event for that.
func TestPipelineHidesRename(t *testing.T) {
	peer.Heavy(t)
	d := connect(t, replicaSet(t, sdktest.MongoDB(t, "--replSet", "rs")), "shop")
	d.insert("c", "{_id: 1}")
	d.insert("fresh", "{_id: 2}")
	b := d.debezium("collection.include.list=shop.c", `cursor.pipeline=[{$match: {operationType: "insert"}}]`)
	d.expect(catchUp(b), "r1")

	var ahead atomic.Int64
	open := b.Connector.OpenSource
	b.Connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		task.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		return open(ctx, task)
	}
	s := b.Open()
	defer s.Close()
	if _, err := drain(s); err != nil {
		t.Fatal(err)
	}
	d.in("admin").run(`{renameCollection: "shop.fresh", to: "shop.c", dropTarget: true}`)
	ahead.Store(int64(time.Minute))
	records, err := drain(s)
	if err != nil {
		t.Fatal(err)
	}
	d.expect(records, "r2")
	d.expectStatus(b, "shop.c was dropped, renamed")

	d = d.in("reports")
	d.insert("c", "{_id: 1}")
	b = d.debezium(`cursor.pipeline=[{$match: {operationType: "insert"}}]`,
		"collection.include.list=reports.(c|created|out|later)")
	d.expect(catchUp(b), "r1")
	d.insert("created", "{_id: 3}")
	d.expect(catchUp(b), "c3")
	for range 2 { // the name is unused at first
		d.run(`{aggregate: "created", pipeline: [{$out: "out"}], cursor: {}}`)
		d.expect(catchUp(b), "r3")
	}
	d.in("admin").run(`{renameCollection: "reports.c", to: "reports.away"}`)
	d.insert("away", "{_id: 4}")
	d.in("admin").run(`{renameCollection: "reports.away", to: "reports.c"}`)
	d.expect(catchUp(b), "r1 r4")
	d.expect(catchUp(b), "")

	b.Config["cursor.pipeline"] = `[{$match: {operationType: {$ne: "update"}}}]` // passes renames
	d.in("admin").run(`{renameCollection: "reports.c", to: "reports.later"}`)
	d.expect(catchUp(b), "truncate r1 r4")
	d.in("admin").run(`{renameCollection: "reports.later", to: "reports.out", dropTarget: true}`)
	d.expect(catchUp(b), "truncate truncate r1 r4")
}

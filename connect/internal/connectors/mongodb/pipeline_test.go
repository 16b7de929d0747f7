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
}

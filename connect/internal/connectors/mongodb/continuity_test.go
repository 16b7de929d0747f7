package mongodb_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// expectStatus checks that the problems of the last task contain each text. Without texts, it expects none.
func (d *database) expectStatus(b *sdktest.Bench, texts ...string) {
	d.Helper()
	got := b.Problems()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(got), text) {
			d.Errorf("the status is %v, want %q", got, text)
		}
	}
	if texts == nil && len(got) > 0 {
		d.Errorf("the status is %v, want no problem", got)
	}
}

// stopAt reads records, and stores the offset of the last one, as a task that is killed does.
func stopAt(b *sdktest.Bench, count int) []sdk.Record {
	s := b.Open()
	defer s.Close()
	records := s.Read(count)[:count]
	b.Store(&records[count-1])
	return records
}

func changedFilters(d *database) {
	d.insert("a", "{_id: 1}")
	d.insert("keep", "{_id: 2}, {_id: 3}")
	d.insert("noisy", "{_id: 4}")
	d.run(`{create: "view", viewOn: "keep", pipeline: []}`)
	b := d.debezium("collection.include.list=filters.keep,filters.noisy")
	d.expect(stopAt(b, 1), "r2")
	b.Config["collection.include.list"] = "filters.a,filters.keep,filters.noisy" // the copy has passed the new name
	d.expect(catchUp(b), "r3 r4 r1")
	d.expectStatus(b)

	d.insert("noisy", "{_id: 5}")
	d.expect(stopAt(b, 1), "c5")
	d.run(`{delete: "keep", deletes: [{q: {_id: 2}, limit: 1}]}`)
	b.Config["collection.include.list"] = "filters.keep,filters.view,filters.later" // removes the event of the token
	d.expect(catchUp(b), "d2 tombstone")
	d.expectStatus(b, "filters.view is not captured", "filters.later is not captured")

	d.insert("later", "{_id: 6}")
	d.expect(catchUp(b), "c6")
	b.Config["collection.include.list"] = "filters.keep,filters.noisy,filters.later"
	d.expect(catchUp(b), "truncate r4 r5")
	d.expectStatus(b)

	// An offset without a ledger, such as Debezium's, causes no copy.
	delete(b.Offsets[`{"server_id":"db"}`], "collections")
	b.Config["cursor.pipeline"] = `[{$match: {operationType: "insert"}}]`
	d.expect(catchUp(b), "")
	delete(b.Config, "cursor.pipeline")
	d.expect(catchUp(b), "")
	d.expectStatus(b, "filters.keep was copied with another query or pipeline")
}

func resetOffsets(d *database) {
	d.insert("c", "{_id: 1}")
	// A filtered copy would not restore all documents that a truncate deletes.
	filtered, piped := d.debezium(), d.native("startup.mode=copy_existing")
	filtered.Config["snapshot.collection.filter.overrides"] = "reset.c"
	filtered.Config["snapshot.collection.filter.overrides.reset.c"] = "{_id: 1}"
	piped.Config["startup.mode.copy.existing.pipeline"] = "[{$match: {_id: 1}}]"
	for b, want := range map[*sdktest.Bench][2]string{
		d.debezium(): {"r1", "truncate r1"}, d.native("startup.mode=copy_existing"): {"insert1", "drop insert1"},
		filtered: {"r1", "r1"}, piped: {"insert1", "insert1"},
	} {
		var delivered []sdk.Record
		open := b.Connector.OpenSource
		b.Connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
			task.EarlierRecords = conntest.EarlierRecords(&delivered)
			return open(ctx, task)
		}
		delivered = catchUp(b)
		d.expect(delivered, want[0])
		d.expect(catchUp(b), "")
		clear(b.Offsets)
		d.expect(catchUp(b), want[1])
	}

	d = d.in("removed")
	d.insert("c", "{_id: 1}")
	b := d.debezium()
	delivered, open := catchUp(b), b.Connector.OpenSource
	b.Connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		task.EarlierRecords, task.UsedTopics = conntest.EarlierRecords(&delivered), conntest.UsedTopics(&delivered)
		return open(ctx, task)
	}
	d.run(`{drop: "c"}`)
	clear(b.Offsets)
	d.expect(catchUp(b), "truncate")

	d.insert("a b", "{_id: 1}")
	delivered = catchUp(b)
	b.Config["collection.exclude.list"] = `.*\.a b` // the name in its topic is not excluded
	clear(b.Offsets)
	d.expect(catchUp(b), "")

	b = d.native("startup.mode=copy_existing", "topic.suffix=v1")
	delivered, open = catchUp(b), b.Connector.OpenSource
	b.Connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		task.EarlierRecords, task.UsedTopics = conntest.EarlierRecords(&delivered), conntest.UsedTopics(&delivered)
		return open(ctx, task)
	}
	d.run(`{drop: "a b"}`)
	clear(b.Offsets)
	truncates := catchUp(b)
	if len(truncates) != 1 || truncates[0].Truncate == nil || truncates[0].Topic != "removed.a_b.v1" {
		d.Errorf("got %+v", truncates)
	}
}

func renames(d *database) {
	rename := func(from, to string) {
		d.in("admin").run(`{renameCollection: "renames.%s", to: "renames.%s", dropTarget: true}`, from, to)
	}
	d.insert("c1", "{_id: 1}")
	d.insert("x", "{_id: 2}")
	d.insert("y", "{_id: 3}")
	b, bare := d.debezium(`collection.include.list=renames.c\d`), d.debezium(`collection.include.list=renames.c\d`, "snapshot.mode=no_data")
	d.expect(append(catchUp(b), catchUp(bare)...), "r1")
	rename("x", "c2")
	d.expect(catchUp(b), "r2")
	d.expectStatus(b)
	d.expect(catchUp(bare), "")
	d.expectStatus(bare, "renames.c2 was renamed from renames.x")

	s := b.Open()
	rename("y", "c1")
	rename("c2", "z")
	records, err := drain(s)
	s.Close()
	if d.expect(records, "truncate truncate r3"); err != nil {
		d.Fatal(err)
	}
	d.expect(catchUp(b), "")
	d.expectStatus(b)

	rename("z", "c1") // while the task is stopped
	d.expect(catchUp(b), "truncate r2")
	d.expectStatus(b)
}

// filteredCopy expects no truncate before a copy that would not restore all documents.
func filteredCopy(d *database) {
	d.insert("c", "{_id: 1}")
	d.insert("fresh", "{_id: 1}, {_id: 2}")
	const key = "snapshot.collection.filter.overrides"
	b := d.debezium("collection.include.list=filtered.c", key+"=filtered.c", key+".filtered.c={_id: 1}")
	d.expect(catchUp(b), "r1")
	d.insert("c", "{_id: 2}")
	d.expect(catchUp(b), "c2")

	b.Config["collection.include.list"] = "filtered.other"
	catchUp(b)
	b.Config["collection.include.list"] = "filtered.c"
	d.expect(catchUp(b), "r1")
	d.expectStatus(b, "filtered.c was outside the connector's filter")

	admin := d.in("admin")
	s := b.Open()
	admin.run(`{renameCollection: "filtered.fresh", to: "filtered.c", dropTarget: true}`)
	records, err := drain(s)
	s.Close()
	conntest.Check(d.T, err)
	d.expect(records, "r1")
	d.expectStatus(b, "no deletes")

	admin.run(`{renameCollection: "filtered.c", to: "filtered.away"}`)
	d.expect(catchUp(b), "")
	admin.run(`{renameCollection: "filtered.away", to: "filtered.c"}`)
	d.expect(catchUp(b), "r1")
	d.expectStatus(b, "no deletes")
}

// transactions delivers a transaction that is open during the copy when it commits, also across a restart
// in its middle, and never one that aborts.
func transactions(d *database) {
	d.insert("c", "{_id: 1}")
	b := d.debezium()
	commit := d.transaction(true, d.parse(`{insert: "c", documents: [{_id: 2}, {_id: 3}, {_id: 4}]}`))
	abort := d.transaction(false, d.parse(`{insert: "c", documents: [{_id: 5}]}`))
	d.expect(catchUp(b), "r1")
	commit()
	abort()
	d.expect(stopAt(b, 2), "c2 c3")
	b.Config["cursor.pipeline"] = `[{$match: {"documentKey._id": {$ne: 3}}}]`
	d.expect(catchUp(b), "c4")
}

// TestHistory moves connectors to servers whose history differs from the one that they have read.
func TestHistory(t *testing.T) {
	peer.Heavy(t)
	server := sdktest.MongoDB(t, "--replSet", "rs")
	d := connect(t, replicaSet(t, server), "shop")
	d.insert("c", "{_id: 1}")
	moved, killed, ahead := d.debezium(), d.debezium(), d.debezium()
	s := ahead.Open()
	s.Wait() // stores the token
	s.Close()
	d.expect(append(catchUp(moved), catchUp(killed)...), "r1 r1")

	// The copy has a change that is older than the token of the idle connector.
	twin := server.Copy(t)
	twin.Start()
	direct := connect(t, "mongodb://"+address(twin)+"/?directConnection=true", "admin")
	wait.For(t, waitTimeout, func() error {
		_, err := direct.conn.Run(t.Context(), "admin", d.parse(fmt.Sprintf(`{replSetReconfig: {_id: "rs", version: 9, protocolVersion: 1, members: [{_id: 0, host: %q}]}, force: true}`, address(twin))))
		return err
	})
	other := connect(t, "mongodb://"+address(twin)+"/?replicaSet=rs", "shop")
	written := other.run(`{insert: "c", documents: [{_id: 2}]}`).Get("operationTime").Int()
	d = connect(t, d.uri, "shop")
	const key = `{"server_id":"db"}`
	wait.True(t, waitTimeout, "a later token", func() bool {
		d.in("elsewhere").insert("c", "{}")
		moved.Config["heartbeat.interval.ms"] = "1"
		stopAt(moved, 1) // a heartbeat has the token of the idle stream
		return moved.Offsets[key]["sec"].(int64) > written>>32
	})
	moved.Config["mongodb.connection.string"], moved.Config["heartbeat.interval.ms"] = other.uri, "0"
	d.expect(catchUp(moved), "c2")
	d.expectStatus(moved)

	// One connector has read the lost change in its stream, and one in its copy. The third was killed
	// before it stored the offset of that change. The fourth has copied it ahead of its stream.
	streamed, copied := d.debezium(), d.debezium()
	d.expect(catchUp(streamed), "r1")
	const overrides = "snapshot.collection.filter.overrides"
	filtered := d.debezium("snapshot.mode=when_needed", overrides+"=shop.c", overrides+".shop.c={_id: 1}")
	d.expect(catchUp(filtered), "r1")
	before := killed.Offsets[key]
	d.insert("c", "{_id: 3}")
	for range 2 { // the same history delivers the change again
		d.expect(catchUp(killed), "c3")
		killed.Offsets[key] = before
	}
	d.expect(append(catchUp(streamed), catchUp(copied)...), "c3 r1 r3")
	s = ahead.Open()
	records, err := conntest.Poll(s)
	conntest.Check(t, err)
	s.Close()
	d.expect(records, "r1 r3")
	d.expect(catchUp(filtered), "c3")
	filtered.Config["mongodb.connection.string"] = other.uri
	d.expect(catchUp(filtered), "r1") // the copy would not restore the other documents after a truncate
	d.expectStatus(filtered, "has lost its position")
	for _, b := range []*sdktest.Bench{streamed, copied, killed, ahead} {
		b.Config["mongodb.connection.string"] = other.uri
		_, err := b.TryOpen()
		d.expectError(err, "restored from an older copy")
		b.Config["snapshot.mode"] = "when_needed"
		d.expect(catchUp(b), "truncate r1 r2")
		d.expect(catchUp(b), "")
		d.expectStatus(b)
	}
}

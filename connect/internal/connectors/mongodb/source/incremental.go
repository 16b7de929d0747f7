package source

import (
	"context"
	"errors"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// readSignal executes an insert into the signal collection. Its data is a document or JSON text.
func (t *task) readSignal(ctx context.Context, e *event) error {
	if e.operation != "insert" || t.signalCollection == "" || e.namespace != t.signalCollection {
		return nil
	}
	d := e.after.Doc()
	relaxed, data := bson.JSON{Mode: bson.Relaxed}, d.Get("data")
	signal := debezium.Signal{ID: relaxed.Text(d.Get("_id")), Type: d.Get("type").Text(), Data: data.TextBytes()}
	if data.Type == bson.Document {
		signal.Data = relaxed.Append(nil, data)
	}
	return t.execute(ctx, signal)
}

func (t *task) execute(ctx context.Context, signal debezium.Signal) error {
	captured, err := t.collections(ctx, t.conn, t.captures, nil)
	if err == nil {
		t.queue.Execute(signal, debezium.SignalContext{
			Logger: t.Logger, Captured: captured, Position: t.at.token.Get("_data").Text(), Form: "database.collection", Property: "collection.include.list",
		})
	}
	return err
}

func (t *task) readSignalTopic(ctx context.Context) error {
	moved, err := t.signalTopic.Read(func(s debezium.Signal) error { return t.execute(ctx, s) })
	t.queue.Unsaved = t.queue.Unsaved || moved
	if err != nil { // only a new task reads the signal again, so the error must not be retriable
		return errors.New(err.Error())
	}
	return nil
}

// chunkIsDue reports whether the next poll reads a chunk of an incremental snapshot. Chunks alternate
// with batches of a busy stream. An idle stream blocks, so it is read only once per second.
func (t *task) chunkIsDue() bool {
	if len(t.queue.Jobs) == 0 || t.queue.Paused {
		return false
	}
	due := t.queue.Jobs[0].Blocking || t.idle && t.Now().Sub(t.fetchedAt) < time.Second || !t.idle && !t.chunked
	t.chunked = due
	return due
}

// readChunk returns the next documents of an incremental snapshot. They are at least as new as the
// stream's position, so no later event is lost, and they need no comparison with the stream.
func (t *task) readChunk(ctx context.Context) (out []sdk.Record, err error) {
	job := t.queue.Jobs[0]
	cursor, err := t.scanChunk(ctx, job)
	if err != nil && !client.Transient(err) { // the signal would fail again after each restart
		t.Logger.Error("abandoning a snapshot", "collection", job.Table, "error", err)
		t.announce(job.Table, "has an abandoned snapshot: "+err.Error())
		t.queue.Finish()
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer cursor.Close()
	err = t.coverCopy(ctx)
	if err != nil {
		return nil, err
	}
	marker := "incremental"
	if job.Blocking {
		marker = "true"
	}
	for _, d := range cursor.Batch {
		if out, err = t.appendCopied(ctx, out, job.Table, d, marker); err != nil {
			return nil, err
		}
	}
	if n := len(cursor.Batch); n == 0 || n < t.chunk && cursor.Done() {
		t.queue.Finish()
		t.notices.keep(func(n notice) bool { return n.Collection != job.Table || job.Filter != "" })
		t.Logger.Info("the snapshot is complete", "collection", job.Table)
	} else {
		t.queue.After = []string{encodeID(cursor.Batch[n-1].Get("_id"))}
		t.queue.Changed()
	}
	t.stamp(out, t.currentOffset())
	return out, nil
}

func (t *task) scanChunk(ctx context.Context, job debezium.Job) (_ *client.Cursor, err error) {
	var after bson.Value
	if len(t.queue.After) > 0 {
		if after, err = decodeID(t.queue.After[0]); err != nil {
			return nil, err
		}
	}
	var filter bson.Doc
	if job.Filter != "" {
		if filter, err = bson.ParseDoc(job.Filter); err != nil {
			return nil, err
		}
	}
	return t.scan(ctx, job.Table, after, []bson.Doc{bson.D("$match", filter), bson.D("$limit", t.chunk)}, t.chunk+1)
}

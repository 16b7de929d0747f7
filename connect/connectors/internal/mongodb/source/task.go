package source

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/connectors/internal/mongodb/client"
	"github.com/moldau/moldau/connect/connectors/internal/mongodb/wire"
	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/sdk"
)

// idleInterval is how often an idle task stores its resume token and verifies the server's role. The
// token of an idle stream advances, and an old token would drop out of the oplog.
const idleInterval = 10 * time.Second

// task is a running source. After an error, it discards the connection and everything that it has
// received, and continues from at.
type task struct {
	*sdk.Task
	*plan
	at position

	conn   *wire.Conn
	stream *wire.Cursor
	copier *copier
	split  bson.Doc // the fragments of an event that have been received

	queue       debezium.Queue
	signalTopic *debezium.SignalTopic
	warnings    debezium.Warnings

	stored     map[string]any // the offset of the last record
	unsaved    bool           // an offset must be stored before the next record
	idle       bool           // the last batch of the stream was empty
	chunked    bool           // the last poll read a chunk of an incremental snapshot
	goal       int64          // the cluster time that AtEnd waits for, or 0
	fetchedAt  time.Time
	storedAt   time.Time
	verifiedAt time.Time
	beatAt     time.Time
}

func open(ctx context.Context, env *sdk.Task, compile func(*sdk.Task) (*plan, error)) (sdk.SourceTask, error) {
	p, err := compile(env)
	if err != nil {
		return nil, err
	}
	t := &task{Task: env, plan: p, storedAt: env.Now()}
	stored, err := t.findOffset()
	if err == nil {
		err = t.restorePosition(stored)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot use the stored offset; correct or reset it: %w", err)
	}
	t.queue.Restore(stored)
	if t.signalTopic, err = debezium.OpenSignalTopic(env, stored); err != nil {
		return nil, err
	}
	if err := t.connect(ctx); err != nil {
		return nil, errors.Join(t.explain(err), t.Close())
	}
	t.stored = t.currentOffset()
	return t, nil
}

// findOffset returns the stored offset, or nil. Old Debezium versions store one offset for each replica set.
func (t *task) findOffset() (found map[string]any, err error) {
	if found = t.Offset(t.partition); found != nil || t.partition["server_id"] == nil {
		return found, nil
	}
	for _, o := range t.Offsets() {
		if o.Partition["server_id"] == t.partition["server_id"] && o.Offset != nil {
			if found != nil {
				return nil, errors.New("an old Debezium version has stored one offset for each shard")
			}
			found = o.Offset
		}
	}
	return found, nil
}

func (t *task) restorePosition(stored map[string]any) (err error) {
	if stored == nil {
		t.at = position{copying: t.copies, since: t.startAt}
		return nil
	}
	if t.at, err = t.restore(stored); err != nil {
		return err
	}
	if !t.at.copying || !t.copies || t.at.token == nil {
		t.at.copying = t.copiesAlways || t.at.copying && t.copies
		return nil
	}
	t.at.namespace, _ = stored[copyNamespaceName].(string)
	if text, ok := stored[copyIDName].(string); ok {
		t.at.after, err = decodeID(text)
	}
	return err
}

// connect dials if necessary. It also takes the first resume token.
func (t *task) connect(ctx context.Context) (err error) {
	if t.conn == nil {
		if t.conn, err = t.dial(ctx); err != nil {
			return err
		}
		t.verifiedAt = t.Now()
	}
	if t.at.token != nil {
		return nil
	}
	stream, err := t.watch(ctx, t.conn, t.at)
	if err != nil {
		return err
	}
	defer stream.Close()
	if stream.Token == nil {
		return errors.New("the server returned no resume token: the connector requires MongoDB's change streams")
	}
	t.at.token, t.unsaved = stream.Token, true
	return nil
}

func (t *task) disconnect() {
	if t.copier != nil {
		t.copier.cursor.Close()
	}
	t.stream.Close()
	t.conn.Close()
	t.conn, t.stream, t.copier, t.split, t.idle = nil, nil, nil, nil, false
}

func (t *task) Poll(ctx context.Context) ([]sdk.Record, error) {
	out, err := t.read(ctx)
	if err != nil {
		t.disconnect()
		if len(out) == 0 { // otherwise the next poll meets the error again
			return nil, t.fail(ctx, err)
		}
	}
	now := t.Now()
	if len(out) > 0 {
		t.goal = 0
	}
	if t.heartbeat > 0 && !t.at.copying && !t.unsaved && now.Sub(t.beatAt) >= t.heartbeat {
		t.beatAt, out = now, append(out, t.heartbeatRecord(t.at.token))
		t.stamp(out[len(out)-1:], t.currentOffset())
	}
	if len(out) == 0 && (t.unsaved || t.queue.Unsaved || now.Sub(t.storedAt) >= idleInterval) {
		out = []sdk.Record{{}}
		t.stamp(out, t.currentOffset())
		t.unsaved, t.queue.Unsaved, t.storedAt = false, false, now
	}
	return out, nil
}

func (t *task) read(ctx context.Context) ([]sdk.Record, error) {
	if err := t.connect(ctx); err != nil || t.unsaved {
		return nil, err
	}
	if t.at.copying {
		return t.readCopy(ctx)
	}
	if t.copiesOnly {
		t.Sleep(ctx, time.Second)
		return nil, nil
	}
	if err := t.readSignalTopic(ctx); err != nil {
		return nil, err
	}
	if t.chunkIsDue() {
		return t.readChunk(ctx)
	}
	return t.readStream(ctx)
}

// fail returns the error of a poll, or nil if the task can continue.
func (t *task) fail(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return nil
	case isLost(err) && t.restartsWhenLost:
		t.Logger.Error("the oplog no longer contains the connector's position, so changes are lost; starting again at the end of the oplog", "copy", t.copies, "error", err)
		t.at = position{copying: t.copies}
		return nil
	}
	return t.explain(err)
}

// currentOffset returns the offset of the position.
func (t *task) currentOffset() map[string]any {
	offset := t.offset(t.at.token, t.at.copying)
	if t.at.copying && t.at.namespace != "" {
		offset[copyNamespaceName] = t.at.namespace
	}
	if t.at.copying && t.at.after.Type != bson.Missing {
		offset[copyIDName] = encodeID(t.at.after)
	}
	maps.Copy(offset, t.queue.Fields)
	t.signalTopic.AddOffsets(offset)
	return offset
}

// stamp gives the last record a new offset. The other records keep the previous offset, so that a
// restart does not skip the rest of the group, such as the tombstone after a delete event.
func (t *task) stamp(group []sdk.Record, offset map[string]any) {
	for i := range group {
		if i == len(group)-1 {
			t.stored = offset
		}
		group[i].Partition, group[i].SourcePartition, group[i].SourceOffset = -1, t.partition, t.stored
	}
}

// AtEnd reports whether the stream has reached the cluster time that the server had after the last
// record. An empty batch does not prove this, because the server may be scanning other changes.
func (t *task) AtEnd(ctx context.Context) (_ bool, err error) {
	switch {
	case t.at.copying || t.unsaved || t.conn == nil || len(t.queue.Jobs) > 0 && !t.queue.Paused:
		return false, nil
	case t.copiesOnly:
		return true, nil
	case t.goal == 0:
		if t.goal, err = clusterTime(ctx, t.conn); err != nil {
			t.disconnect() // the next poll reports a lasting error
			return false, nil
		}
	}
	at := tokenTime(t.at.token)
	if t.conn.Router() { // a router can return a token with the time of a write before that write's event
		at = lastWrite(t.at.token)
	}
	if !t.idle || at != 0 && at < t.goal {
		return false, nil
	}
	t.goal = 0
	return true, nil
}

// Commit does nothing, because MongoDB does not retain its oplog for a reader.
func (t *task) Commit(context.Context, map[string]map[string]any) error { return nil }

func (t *task) Close() error {
	t.disconnect()
	t.signalTopic.Close()
	return nil
}

// isLost reports whether the server cannot resume from the position. A pipeline that changes the _id of
// an event causes an error with one of the same codes.
func isLost(err error) bool {
	code := wire.Code(err)
	return code == wire.HistoryLost || code == wire.StreamFatal && strings.Contains(err.Error(), "resume token was not found")
}

// explain adds the remedy to an error.
func (p *plan) explain(err error) error {
	switch code := wire.Code(err); {
	case isLost(err):
		return fmt.Errorf("the oplog no longer contains the connector's position, so changes are lost: reset the connector's offsets or set %s, and enlarge the oplog: %w", p.lostRemedy, err)
	case code == wire.Unauthorized && p.database == "":
		return fmt.Errorf("grant the user the role readAnyDatabase, or limit the connector to one database: %w", err)
	case code == wire.Unauthorized:
		return fmt.Errorf("grant the user the role read on the database %s: %w", p.database, err)
	case code == wire.TooLarge:
		return fmt.Errorf("an event is larger than 16 MB: set cursor.oversize.handling.mode=split for mongodb-source, or end the pipeline with %s: %w", splitStage, err)
	}
	return client.Classify(err)
}

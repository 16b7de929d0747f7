package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// writesMax and requestMax limit the statements of one request. MongoDB accepts 48 MB.
	writesMax  = 100_000
	requestMax = 8 << 20
	// stopGrace is how long a stopping task waits for a response. The server completes an abandoned
	// request, which could overwrite the later writes of the next task.
	stopGrace = 3 * time.Second
)

type task struct {
	*sdk.Task
	options  *client.Options
	conn     *client.Conn
	mappings map[string]*mapping
	applied  int64                          // the time of the oplog's end at the last Verify
	changes  map[sdk.TopicPartition]receipt // the last change of each partition since then

	plain      map[string]bool // the results of isPlain
	plainSince time.Time
}

// step is a write of a record, or the reason why the record has no write.
type step struct {
	write
	record    int // the index in the records of Put
	from      sdk.TopicPartition
	namespace string
	problem   error
	alone     bool // the write needs a request of its own
}

func (t *task) Put(ctx context.Context, records []sdk.Record) error {
	err := t.VerifyWrites(ctx, false)
	if err != nil {
		return sdk.Partly(0, err)
	}
	steps, err := t.plan(records)
	if err != nil {
		return err
	}
	steps = arrange(steps, func(namespace string) bool { return t.isPlain(ctx, namespace) })
	for len(steps) > 0 {
		done, err := 1, steps[0].problem
		if err != nil {
			if err = t.report(ctx, records[steps[0].record], err); err != nil {
				done = 0
			}
		} else {
			done, err = t.send(ctx, steps[:t.batchLength(steps)])
		}
		if steps = steps[done:]; err != nil {
			return sdk.Partly(firstRecord(steps), client.Classify(err))
		}
	}
	return nil
}

func (t *task) plan(records []sdk.Record) (steps []step, err error) {
	steps = make([]step, 0, len(records))
	now := t.Now()
	for i := range records {
		m := t.mappings[records[i].Topic]
		if m == nil {
			if m, err = newMapping(t.Config, records[i].Topic); err != nil {
				return nil, err
			}
			t.mappings[records[i].Topic] = m
		}
		namespace, writes, problem := m.plan(&records[i], now)
		if problem != nil {
			steps, writes = append(steps, step{record: i, problem: problem}), nil
		}
		for _, w := range writes {
			steps = append(steps, step{write: w, record: i, from: records[i].From, namespace: namespace})
		}
	}
	return steps, nil
}

func (t *task) report(ctx context.Context, r sdk.Record, problem error) error {
	if reason, ok := errors.AsType[skip](problem); ok {
		t.Skip(r, string(reason))
		return nil
	}
	if t.Config.Lower("mongo.errors.tolerance") == "none" {
		return problem
	}
	return t.Reject(ctx, r, problem)
}

// batchLength returns the number of leading steps that fit into one request.
func (t *task) batchLength(steps []step) int {
	limit, size := cmp.Or(int(t.Config.Number("max.batch.size")), writesMax), 0
	for n, s := range steps {
		size += len(s.filter) + len(s.document)
		if n > 0 && (n == limit || size > requestMax || !s.sharesCommand(&steps[0].write) || s.alone || steps[0].alone || s.problem != nil || s.namespace != steps[0].namespace) {
			return n
		}
	}
	return len(steps)
}

// send runs one request, and returns the number of steps that are complete. If MongoDB rejects the data of
// the next step, send stores the reason in that step.
func (t *task) send(ctx context.Context, steps []step) (int, error) {
	n, failure := t.run(ctx, steps)
	code := client.Code(failure)
	switch {
	case failure == nil:
		return len(steps), nil
	case code == client.InvalidOptions && len(steps) > 1: // MongoDB changes a shard key only in a request with one write
		for i := range steps {
			steps[i].alone = n < 0 || i == n
		}
		return max(n, 0), nil
	case n < 0:
		return 0, t.failed(steps[0].namespace, failure)
	}
	switch s := &steps[n]; {
	case s.delta && (code == client.PathNotViable || code == client.BadValue):
		s.problem = skip("a field of an update does not apply, because the document has a newer structure")
	case s.filter == nil && code == client.DuplicateKey:
		same, err := t.stored(ctx, s)
		if err != nil {
			return n, t.failed(s.namespace, err)
		} else if same { // the record was delivered again
			return n + 1, nil
		}
		s.problem = failure
	case isDataError(code):
		s.problem = failure
	default:
		return n, t.failed(s.namespace, failure)
	}
	return n, nil
}

// isDataError reports whether a write error is caused by the record. Any other error stops the task, so
// that a fault of the server does not send valid records to the dead letter queue.
func isDataError(code int64) bool {
	switch code {
	case client.BadValue, client.PathNotViable, client.DuplicateKey, client.TooLarge:
	case 9, 14, 15, 22, 40, 54, 66: // parsing, types, nesting, conflicting paths and immutable fields
	case 52, 53, 55, 56, 57: // invalid names and IDs
	case 121, 171, 16755, 17280, 17419, 17420: // schema validation, indexes and sizes
	default:
		return false
	}
	return true
}

func (t *task) failed(namespace string, err error) error {
	t.conn.Close()
	t.conn = nil
	if database, _ := client.SplitNamespace(namespace); client.Code(err) == client.Unauthorized {
		return fmt.Errorf("grant the user the role readWrite on the database %s: %w", database, err)
	}
	return fmt.Errorf("cannot write to %s: %w", namespace, err)
}

func (t *task) run(ctx context.Context, steps []step) (rejected int, err error) {
	if err := ctx.Err(); err != nil {
		return -1, err
	}
	err = t.dial(ctx)
	if err != nil {
		return -1, err
	}
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, cancel) })()
	models := make([]mongo.WriteModel, len(steps))
	for i := range steps {
		models[i] = steps[i].model()
	}
	changed, rejected, err := t.conn.Write(patient, steps[0].namespace, models)
	if changed && (err == nil || rejected >= 0) {
		for i := range steps {
			t.changes[steps[i].from] = receipt{namespace: steps[i].namespace, after: t.applied}
		}
	}
	return rejected, err
}

func (t *task) dial(ctx context.Context) (err error) {
	if t.conn == nil {
		t.conn, err = client.Dial(ctx, t.options, true)
	}
	return err
}

// stored reports whether the collection has exactly the document of an insert.
func (t *task) stored(ctx context.Context, s *step) (bool, error) {
	database, collection := client.SplitNamespace(s.namespace)
	found, err := t.conn.Query(ctx, database, bson.D("find", collection, "filter", bson.D("_id", bson.D("$eq", s.document.Get("_id"))), "singleBatch", true))
	return err == nil && len(found.Batch) == 1 && found.Batch[0].Value().Equal(s.document.Value()), err
}

// Flush does nothing, because Put waits for the write concern.
func (t *task) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (t *task) Close() error {
	t.conn.Close()
	return nil
}

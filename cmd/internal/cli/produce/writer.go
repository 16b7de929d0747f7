package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/kafkaclient/newtopic"
)

// consecutiveRejectionsMax is the number of consecutive rejected requests after which the writer
// stops. If a broker rejects everything, each line may cost one request.
const consecutiveRejectionsMax = 1000

// writer writes windows of records in order, and writes each record at most once.
//
// A broker accepts or rejects a batch as a whole, even if only one record is invalid. The client
// library then fails all records that it has buffered for that partition. Because the library
// buffers the whole window before it sends anything, no record after a rejected batch is written.
// The rejected records can therefore be resent in smaller batches.
type writer struct {
	app    *clikit.App
	p      *producer
	client *kgo.Client
	large  *lazyClient // has no batch limit; for records that fit only alone or compressed
	retry  *lazyClient // resends records to the partition that they were already assigned

	mu sync.Mutex // guards the results of records, whose callbacks may run late after an interrupt

	hasTopic    bool // the topic exists
	hasMetadata bool // the client library has the topic's metadata
	consecutive int  // rejected requests since the last written record
	count       int  // the number of written records
	skipped     skippedLines
	timestamps  timestampCheck
}

// run writes windows until the channel is closed. On the first failure it cancels ctx by calling
// stop.
func (w *writer) run(ctx context.Context, stop context.CancelCauseFunc, windows <-chan []*outgoing) {
	for window := range windows {
		if ctx.Err() == nil {
			if err := w.write(ctx, window); err != nil {
				stop(err)
			}
		}
		if err := w.report(window); err != nil {
			stop(err)
		}
	}
}

// write writes a window.
func (w *writer) write(ctx context.Context, window []*outgoing) error {
	together := make([]*outgoing, 0, len(window))
	for _, o := range window {
		if o.record != nil && !w.hasTopic {
			if err := w.awaitTopic(ctx); err != nil {
				return err
			}
		}
		if o.record != nil {
			w.checkTimestamp(ctx, o)
		}
		switch {
		case o.record == nil:
		case o.large:
			if err := w.writeTogether(ctx, w.client, together); err != nil {
				return err
			}
			together = together[:0]
			client, err := w.large.get(ctx)
			if err != nil {
				return err
			}
			if err := w.writeTogether(ctx, client, []*outgoing{o}); err != nil {
				return err
			}
		default:
			if together = append(together, o); w.hasMetadata {
				continue
			}
			// Until it has the topic's metadata, the library sends buffered records while more are
			// being added.
			if err := w.writeTogether(ctx, w.client, together); err != nil {
				return err
			}
			together, w.hasMetadata = together[:0], true
		}
	}
	return w.writeTogether(ctx, w.client, together)
}

// awaitTopic waits until the topic exists.
func (w *writer) awaitTopic(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, w.app.Timeout)
	defer cancel()
	_, err := newtopic.Await(ctx, sysclock.New(), w.client, w.p.topic)
	w.hasTopic = err == nil
	return err
}

// writeTogether sends records together, and then retries the rejected records.
func (w *writer) writeTogether(ctx context.Context, client *kgo.Client, records []*outgoing) error {
	rejected, err := w.send(ctx, client, records)
	if err != nil {
		return err
	}
	var partitions []int32
	of := map[int32][]*outgoing{}
	for _, o := range rejected {
		partition := o.record.Partition
		if of[partition] == nil {
			partitions = append(partitions, partition)
		}
		of[partition] = append(of[partition], o)
	}
	reasons := map[int32]batchRejection{}
	for _, partition := range partitions {
		reasons[partition] = w.p.rejections.firstOf(partition)
	}
	for _, partition := range partitions {
		if err := w.resend(ctx, of[partition], reasons[partition]); err != nil {
			return err
		}
	}
	return nil
}

// send sends records, waits for the responses, and returns the rejected records.
func (w *writer) send(ctx context.Context, client *kgo.Client, records []*outgoing) (rejected []*outgoing, err error) {
	if len(records) == 0 {
		return nil, nil
	}
	w.p.rejections.reset()
	now := time.Now() // the library would read the clock for each record
	for _, o := range records {
		if o.record.Timestamp.IsZero() {
			o.record.Timestamp = now
		}
		client.Produce(ctx, o.record, func(_ *kgo.Record, err error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			o.written, o.err = err == nil, err
		})
	}
	if err := w.flush(ctx, client); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range records {
		switch {
		case o.written:
		case isRecordError(o.err):
			rejected = append(rejected, o)
		default:
			return nil, w.p.explain(o.record, o.err)
		}
	}
	if w.consecutive++; len(rejected) < len(records) {
		w.consecutive = 0
	}
	return rejected, nil
}

// flush waits for the responses. The client library measures its delivery timeout from a record's
// timestamp, so that timeout cannot apply to copied records.
func (w *writer) flush(ctx context.Context, client *kgo.Client) error {
	if w.p.inputFormat != "json" {
		return client.Flush(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, w.app.Timeout)
	defer cancel()
	return client.Flush(ctx)
}

// resend retries records of one partition that were sent together and rejected. The argument why is
// the rejection of the batch that starts with the first record. Records that the broker identifies
// as invalid are skipped. If the broker identifies none, resend bisects the records to find the
// invalid one.
func (w *writer) resend(ctx context.Context, records []*outgoing, why batchRejection) error {
	n := len(records) // the first n records have just been rejected
	for {
		rest := records[:0:0]
		for i, o := range records[:n] {
			if text, invalid := why.records[i]; invalid {
				w.skip(o, text)
			} else if n == 1 {
				w.skip(o, why.text)
			} else {
				rest = append(rest, o)
			}
		}
		if w.consecutive >= consecutiveRejectionsMax {
			return fmt.Errorf("stopped because the broker rejected %d consecutive requests", w.consecutive)
		}
		switch invalid := n - len(rest); {
		case invalid == 0:
			n /= 2
		case invalid == n || rest[0] == records[invalid]: // the invalid records are a prefix, and more probably follow
			records, n = records[invalid:], invalid
		default:
			records, n = append(rest, records[n:]...), len(rest)
		}
		if w.retry.client == nil && len(records) > 0 {
			if err := w.startRetryClient(ctx, records[0]); err != nil {
				return err
			}
			records = records[1:]
		}
		for rejected := []*outgoing(nil); len(rejected) == 0; n *= 2 {
			if len(records) == 0 {
				return nil
			}
			n = min(max(n, 1), len(records))
			client, err := w.retry.get(ctx)
			if err != nil {
				return err
			}
			if rejected, err = w.send(ctx, client, records[:n]); err != nil {
				return err
			}
			if records = slices.Concat(rejected, records[n:]); len(rejected) > 0 {
				n = len(rejected)
				break
			}
		}
		why = w.p.rejections.firstOf(records[0].record.Partition)
	}
}

// startRetryClient creates the retry client and sends a single record with it. Until it has the
// topic's metadata, the library sends buffered records while more are being added.
func (w *writer) startRetryClient(ctx context.Context, o *outgoing) error {
	client, err := w.retry.get(ctx)
	if err != nil {
		return err
	}
	rejected, err := w.send(ctx, client, []*outgoing{o})
	if len(rejected) > 0 {
		why := w.p.rejections.firstOf(o.record.Partition)
		w.skip(o, cmp.Or(why.records[0], why.text))
	}
	return err
}

// skip marks a record as rejected.
func (w *writer) skip(o *outgoing, why string) {
	if why == "" { // the client library rejected the record without sending it
		why = admin.RequestError(o.err, "").Error()
	}
	o.why = "was rejected: " + why
}

// report counts the written and the skipped lines of a window. With --format json it prints the
// written records.
func (w *writer) report(window []*outgoing) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range window {
		if o.why != "" {
			w.skipped.add(o.line, o.why)
		}
		if !o.written {
			continue
		}
		w.count++
		if r := o.record; w.app.JSON() {
			if err := clikit.WriteJSONLine(w.app.Out, ackJSON{r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli()}); err != nil {
				return err
			}
		}
	}
	return nil
}

// finish prints a summary and returns the command's error. The argument cause is the reason why
// writing stopped early, or nil.
func (w *writer) finish(cause error) error {
	if !w.app.JSON() && w.count > 0 {
		fmt.Fprintf(w.app.Err, "produced %s to %s\n", clikit.Count(w.count, "record"), w.p.topic)
	}
	left := w.skipped.err()
	switch {
	case cause == nil:
		return left
	case errors.Is(cause, context.Canceled):
		cause = errors.New("interrupted")
	default:
		cause = fmt.Errorf("produce to %s: %w", w.p.topic, admin.RequestError(cause, ""))
	}
	if left != nil {
		return fmt.Errorf("%w; %w", cause, left)
	}
	return cause
}

package services

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	deadLetterTopic = "dead-letters"
	// deadLetterBytesMax is the max.message.bytes of the dead letter topic.
	deadLetterBytesMax = 3000
	// rejectEvery and oversizeEvery are the distances between the offsets of rejected records, and
	// between those whose first dead letter is too large for the topic.
	rejectEvery, oversizeEvery = 100, 2000
)

// pickySystem is a destination that rejects some records, which must reach the dead letter topic.
type pickySystem struct {
	*externalSystem

	rejectedMu sync.Mutex
	rejected   map[row]bool
}

func newPickySystem() *pickySystem {
	return &pickySystem{externalSystem: newExternalSystem("picky"), rejected: map[row]bool{}}
}

// configure adds the error handling properties to the configuration of the sink.
func (*pickySystem) configure(config map[string]string) {
	maps.Copy(config, map[string]string{
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": deadLetterTopic, "errors.deadletterqueue.context.headers.enable": "true",
		"producer.override.compression.type": "none",
	})
}

// reason returns the reason for which a record is rejected, or nil. The reason is part of the dead
// letter, so a long reason makes the write fail.
func (o *pickySystem) reason(r row) error {
	if r.offset%rejectEvery != 0 {
		return nil
	}
	o.rejectedMu.Lock()
	defer o.rejectedMu.Unlock()
	again := o.rejected[r]
	if o.rejected[r] = true; !again && r.offset%oversizeEvery == rejectEvery {
		return errors.New(strings.Repeat("x", deadLetterBytesMax))
	}
	return errors.New("unwanted")
}

func (o *pickySystem) connector() *sdk.Connector {
	return &sdk.Connector{
		Name: o.sink, Kind: sdk.Sink,
		OpenSink: func(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) {
			return &pickyWriter{rowWriter{t, o.externalSystem}, o}, nil
		},
	}
}

type pickyWriter struct {
	rowWriter
	system *pickySystem
}

// Put ignores the errors of Reject, so only the worker can keep the commit rule. It counts rejected
// records as written; missing checks them separately.
func (w *pickyWriter) Put(ctx context.Context, records []sdk.Record) error {
	for _, r := range records {
		if reason := w.system.reason(row{r.From, r.Offset}); reason != nil {
			_ = w.Reject(ctx, r, reason)
		}
	}
	return w.rowWriter.Put(ctx, records)
}

// createDeadLetterTopic retries until the topic exists or ctx is canceled.
func createDeadLetterTopic(ctx context.Context, on world.Seams, seeds []string) {
	client := hosted.Client(on, seeds)
	defer client.Close()
	configs := map[string]*string{"max.message.bytes": new(fmt.Sprint(deadLetterBytesMax)), "min.insync.replicas": new("2")}
	for {
		_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 3, configs, deadLetterTopic)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) || !on.Clock.Sleep(500*time.Millisecond, ctx.Done()) {
			return
		}
	}
}

// missing returns the number of rejected records that were committed but are not in the dead letter
// topic.
func (o *pickySystem) missing(on world.Seams, seeds []string) (count int64) {
	letters := map[string]bool{}
	readTopic(on, seeds, deadLetterTopic, idleTimeout, func(r *kgo.Record) bool {
		headers := map[string]string{}
		for _, h := range r.Headers {
			headers[strings.TrimPrefix(h.Key, "__connect.errors.")] = string(h.Value)
		}
		letters[headers["topic"]+" "+headers["offset"]] = true
		return true
	})
	committed := map[sdk.TopicPartition]int64{}
	for _, c := range o.seen { // the workers have stopped
		committed[c.TopicPartition] = max(committed[c.TopicPartition], c.offset)
	}
	for r := range o.rejected { //det:ok a sum
		if r.offset < committed[r.TopicPartition] && !letters[fmt.Sprint(r.Topic, " ", r.offset)] {
			count++
		}
	}
	on.Trace(fmt.Sprintf("%d rejected records, %d dead letters", len(o.rejected), len(letters)))
	return count
}

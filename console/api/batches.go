package api

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/batchsize"
)

// The client's limit on a batch must admit the largest record of any topic. The console therefore limits
// its batches by the number of bytes that it hands to the client at a time.
const (
	stepRecordsMax = 1000
	stepBytesMax   = 1_000_000
)

// batcher produces the records of one request in batches that their topics accept.
type batcher struct {
	*request
	limits map[string]int // max.message.bytes by topic; 0 if the caller may not read it
}

func newBatcher(r *request) *batcher { return &batcher{request: r, limits: map[string]int{}} }

// limit returns the max.message.bytes of a topic, or 0 if it is unknown.
func (p *batcher) limit(topic string) int {
	limit, isCached := p.limits[topic]
	if isCached {
		return limit
	}
	described, _ := p.reader.DescribeTopicConfigs(p.Context(), topic) // without the limit, the broker decides
	for _, resource := range described {
		for _, c := range resource.Configs {
			if c.Key == "max.message.bytes" {
				limit, _ = strconv.Atoi(c.MaybeValue())
			}
		}
	}
	p.limits[topic] = limit
	return limit
}

// isTooLarge reports whether a record's topic is known to reject it even in a batch of its own.
func (p *batcher) isTooLarge(rec *kgo.Record) bool {
	limit := p.limit(rec.Topic)
	if limit == 0 || batchsize.Plain(rec) <= limit {
		return false
	}
	snappy, _ := kgo.DefaultCompressor(kgo.SnappyCompression()) // the client's default, and a valid codec
	return batchsize.Compressed(rec, snappy) > limit
}

// step returns how many of the first records fit into one batch of each of their topics. It is at least 1.
func (p *batcher) step(list []*kgo.Record) int {
	size, limit := 0, stepBytesMax
	for i, rec := range list {
		size += batchsize.Plain(rec)
		limit = min(limit, cmp.Or(p.limit(rec.Topic), limit))
		if size > limit {
			return max(i, 1)
		}
	}
	return len(list)
}

// produce produces records at no more than rate per second, and calls sent with the acknowledged records
// of each step. A rate of 0 is unlimited. It stops after the first step that fails.
func (p *batcher) produce(list []*kgo.Record, rate int, sent func([]*kgo.Record) error) error {
	ctx := p.Context()
	for len(list) > 0 {
		n := min(len(list), stepRecordsMax)
		if rate > 0 {
			n = min(n, max(rate/10, 1))
		}
		n = p.step(list[:n])
		acked, failure := p.produceStep(list[:n])
		err := cmp.Or(failure, sent(acked))
		if err != nil {
			return err
		}
		list = list[n:]
		if rate > 0 && !p.api.Clock.Sleep(time.Duration(n)*time.Second/time.Duration(rate), ctx.Done()) {
			return ctx.Err()
		}
	}
	return nil
}

// produceStep returns the acknowledged records and the first error. Like the Java producer, it splits a
// batch that the broker finds too large. The limit may be unknown, and requests that share a client
// also share its batches.
func (p *batcher) produceStep(list []*kgo.Record) (acked []*kgo.Record, err error) {
	tooLarge := map[*kgo.Record]bool{}
	for _, result := range p.api.producer.ProduceSync(p.Context(), p.api.Clock, p.client, list...) {
		switch {
		case result.Err == nil:
			acked = append(acked, result.Record)
		case errors.Is(result.Err, kerr.MessageTooLarge) && len(list) > 1:
			tooLarge[result.Record] = true
		case err == nil:
			err = fmt.Errorf("topic %s: %w", result.Record.Topic, p.admin().ExplainProduce(p.Context(), result.Record.Topic, result.Err))
		}
	}
	again := slices.DeleteFunc(slices.Clone(list), func(rec *kgo.Record) bool { return !tooLarge[rec] })
	for half := range slices.Chunk(again, (len(list)+1)/2) {
		if err != nil {
			break
		}
		var more []*kgo.Record
		more, err = p.produceStep(half)
		acked = append(acked, more...)
	}
	return acked, err
}

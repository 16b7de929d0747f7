package consumer

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	// responseBytesMax limits a response, unless its first record is larger.
	responseBytesMax = 8 << 20
	retryPause       = 100 * time.Millisecond
)

// cursor is the offset that a poll has reached in a partition.
type cursor struct {
	place
	key                 metadata.Key
	position            *position
	topicID             [16]byte
	leader, leaderEpoch int32
}

// poll builds one response.
type poll struct {
	*Instance
	request  *wire.Request
	decoder  formats.Decoder
	maxBytes int64
	headers  bool // the response includes the headers of records
	cursors  map[*position]*cursor

	body    []byte
	charged int // the capacity of body that is charged to the request
	records int
	size    int64 // of the keys and values
	full    bool
}

// Poll sends the next records, and then advances the positions. It waits at most limit for records.
func (in *Instance) Poll(r *wire.Request, registry *formats.Registry, limit time.Duration, maxBytes int64) error {
	ctx, h := r.Context(), in.config.Host
	if in.subscription == nil && len(in.Assignment()) == 0 {
		return wire.Errorf(wire.IllegalState, "The instance has no subscription and no assigned partitions.")
	}
	started := h.Clock.Mono()
	in.confirm()
	err := in.commitPeriodically(ctx)
	if err != nil {
		return err
	}
	defer func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.responding = false
	}()
	p := &poll{headers: r.URL.Query().Get("headers") == "true",
		Instance: in, request: r, decoder: formats.Decoder{Format: in.Format, Registry: registry},
		maxBytes: maxBytes, cursors: map[*position]*cursor{}, body: []byte{'['},
	}
	if err := p.collect(ctx, started.Add(limit)); err != nil && p.records == 0 {
		return err // otherwise the next poll reports it
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := r.Send(http.StatusOK, append(p.body, ']')); err != nil {
		return err
	}
	in.config.Returned.Add(float64(p.records))
	in.mu.Lock()
	defer in.mu.Unlock()
	for at, c := range p.cursors { //det:ok each entry is independent
		if p.records > 0 && at.offset != c.offset {
			at.unconfirmed = new(at.place)
		}
		at.dirty = at.dirty || at.offset != c.offset
		at.place = c.place
	}
	return nil
}

// commitPeriodically starts the automatic commit if it is due. It returns only an authorization error,
// because a later poll retries.
func (in *Instance) commitPeriodically(ctx context.Context) error {
	h := in.config.Host
	if in.AutoCommit && in.calls.commit == nil && h.Clock.Mono().Sub(in.committed) >= in.config.CommitInterval {
		in.committed = h.Clock.Mono()
		member := in.member()
		in.calls.commit = startCall(in, responseWait, func(ctx context.Context) (struct{}, error) {
			err := in.autoCommitAs(ctx, member)
			if err != nil && wire.ErrorOf(err).Code != wire.Unauthorized {
				h.Logger.Warn("cannot commit the offsets of a consumer instance; a later poll retries", "group", in.id.Group, "error", err)
				err = nil
			}
			return struct{}{}, err
		})
	}
	commit := in.calls.commit
	if commit == nil || !commit.await(ctx) {
		return nil
	}
	in.calls.commit = nil
	return commit.err
}

// collect fetches until it has enough records or the deadline has passed. It returns the error of the last round.
func (p *poll) collect(ctx context.Context, deadline clock.Mono) error {
	clk := p.config.Host.Clock
	var maxWait time.Duration // the first round does not wait, so an idle broker does not delay the records of another
	for {
		if err := p.awaitAssignment(ctx); err != nil {
			return err
		}
		fetched, err := p.round(ctx, maxWait)
		maxWait = deadline.Sub(clk.Mono())
		enough := p.full || p.records > 0 && (p.size >= p.MinBytes || err != nil)
		if enough || maxWait <= 0 || err != nil && !wire.Retriable(err) || ctx.Err() != nil || p.config.Stopping.Err() != nil {
			if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, errReset) {
				return nil // Kafka's consumer also waits for a missing topic
			}
			return err
		}
		if err != nil || !fetched {
			clk.Sleep(min(retryPause, maxWait), ctx.Done())
		}
	}
}

// current returns the cursors of the assigned partitions. Each call starts with another partition, so that none starves.
func (p *poll) current() (cursors []*cursor) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.records == 0 {
		p.responding = false
		p.acceptRebalance()
	} else if p.state != owned { // the response ends, so that the rebalance can proceed
		p.full = true
		return nil
	}
	keys := metadata.Sorted(p.positions)
	for i := range keys {
		key := keys[(p.turn+i)%len(keys)]
		at := p.positions[key]
		if p.cursors[at] == nil {
			if p.records > 0 { // after a rebalance, the response could contain a record twice
				p.full = true
				return nil
			}
			p.cursors[at] = &cursor{key: key, position: at, place: at.place}
		}
		cursors = append(cursors, p.cursors[at])
	}
	p.turn++
	return cursors
}

// reserve grows the response once for the records of a fetch. Growing it for each record would copy it repeatedly.
func (p *poll) reserve(records []*kgo.Record) {
	const fieldBytes = 100
	size, left := 0, p.maxBytes-p.size
	for i := 0; i < len(records) && left > 0; i++ {
		data := len(records[i].Key) + len(records[i].Value)
		size += fieldBytes + len(records[i].Topic) + base64.StdEncoding.EncodedLen(data)
		left -= int64(data)
	}
	p.body = slices.Grow(p.body, max(min(size, responseBytesMax-len(p.body)), 0))
}

// add appends a record to the response, or sets full.
func (p *poll) add(r *kgo.Record) error {
	size := int64(len(r.Key) + len(r.Value))
	if p.records > 0 && (p.size+size > p.maxBytes || len(p.body) >= responseBytesMax) {
		p.full = true
		return nil
	}
	out := p.body
	if p.records > 0 {
		out = append(out, ',')
	}
	out = append(append(out, `{"topic":"`...), r.Topic...) // a topic name needs no escaping
	out, err := p.decoder.AppendKey(p.request.Context(), append(out, `","key":`...), r)
	if err != nil {
		return p.undecodable("key", r, err)
	}
	if out, err = p.decoder.AppendValue(p.request.Context(), append(out, `,"value":`...), r); err != nil {
		return p.undecodable("value", r, err)
	}
	out = strconv.AppendInt(append(out, `,"partition":`...), int64(r.Partition), 10)
	out = strconv.AppendInt(append(out, `,"offset":`...), r.Offset, 10)
	out = strconv.AppendInt(append(out, `,"timestamp":`...), r.Timestamp.UnixMilli(), 10)
	if p.headers {
		out = formats.AppendHeaders(append(out, `,"headers":`...), r.Headers)
	}
	if cap(out) > p.charged {
		if err := p.request.Charge(int64(cap(out) - p.charged)); err != nil {
			p.full = true
			return err
		}
		p.charged = cap(out)
	}
	p.body = append(out, '}')
	p.records++
	p.size += size
	return nil
}

func (p *poll) undecodable(part string, r *kgo.Record, err error) error {
	if _, fromRegistry := errors.AsType[*wire.Error](err); fromRegistry {
		p.full = true // the other partitions would wait for the registry again
		return err
	}
	return wire.Errorf(wire.ConversionFailed, "The record at offset %d of %s-%d has a %s deserialization error for format %s: %v. Seek past the record, or use the format binary.",
		r.Offset, r.Topic, r.Partition, part, p.Format.Lower(), err)
}

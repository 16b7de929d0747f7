package redrive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/internal/deadletter"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/job"
)

// The reasons to skip a dead letter that depend on the cluster or on the request.
const (
	skipMissing     deadletter.Reason = "the original topic does not exist, or you are not authorized to describe it"
	skipInternal    deadletter.Reason = "the original topic is, or is named like, the internal topic of a service"
	skipLoop        deadletter.Reason = "the original topic is this topic"
	skipUnconfirmed deadletter.Reason = "the destination was not in the preview"
	skipDeleted     deadletter.Reason = "the original message was not copied, and is deleted or not committed"
	skipReplaced    deadletter.Reason = "the original message was not copied, and its offset holds a newer or different message"
	skipDenied      deadletter.Reason = "the original message was not copied, and you are not authorized to read it"
	skipMasked      deadletter.Reason = "the original topic has masked fields, so no other target topic is allowed"
	skipTooLarge    deadletter.Reason = "the message exceeds the max.message.bytes of its destination"
	skipUnwritable  deadletter.Reason = "you are not authorized to write to the original topic"
	skipDuplicate   deadletter.Reason = "an earlier dead letter has the same message"
	skipKeyless     deadletter.Reason = "the message has no key, and its destination is compacted"
	skipSent        deadletter.Reason = "an earlier redrive has sent the message"
)

const (
	// seenLettersMax is the number of dead letters among which a redrive detects duplicates.
	seenLettersMax = 250_000
	// originReadersMax is the number of original topics whose last response stays in memory.
	originReadersMax = 16
)

// router turns the dead letters of one redrive into the records to produce.
type router struct {
	*Redrive
	limits  *job.Limits
	origins map[string]*records.Reader
	seen    map[deadletter.ID]bool
}

func kafkaRecord(rec *records.Record) *kgo.Record {
	return &kgo.Record{Key: rec.Key, Value: rec.Value, Headers: rec.Headers, Timestamp: time.UnixMilli(rec.Timestamp)}
}

// route returns the record to produce for a dead letter, or the reason to skip it.
func (r *router) route(ctx context.Context, rec *records.Record) (*kgo.Record, deadletter.Reason, error) {
	l := deadletter.Parse(kafkaRecord(rec))
	to, why := l.Destination(r.To)
	switch {
	case why != "":
		return nil, why, nil
	case !r.known.Has(to):
		return nil, skipMissing, nil
	case r.To == "" && r.mayBeInternal(to): // any producer can write the header that names the topic
		return nil, skipInternal, nil
	case to == r.Reader.Topic:
		return nil, skipLoop, nil
	case r.To == "" && job.IsDenied(r.known[to], kadm.OpWrite): // with a target, the first write fails
		return nil, skipUnwritable, nil
	case l.Incomplete && to != l.Topic && r.IsMasked(l.Topic):
		return nil, skipMasked, nil
	}
	if l.Incomplete {
		if why, err := r.complete(ctx, l); why != "" || err != nil {
			return nil, why, err
		}
	}
	if r.Only != nil && !slices.Contains(r.Only, to) {
		return nil, skipUnconfirmed, nil
	}
	out := &kgo.Record{Topic: to, Partition: job.AnyPartition, Key: l.Key, Value: l.Value, Headers: l.Headers}
	if r.limits.IsTooLarge(ctx, out) {
		return nil, skipTooLarge, nil
	}
	if r.limits.LacksKey(ctx, out) {
		return nil, skipKeyless, nil
	}
	if r.isDuplicate(l) {
		return nil, skipDuplicate, nil
	}
	if _, exists := r.known[to].Partitions[l.Partition]; exists && to == l.Topic { // the producer may have had another partitioner
		out.Partition = l.Partition
	}
	return out, "", nil
}

// mayBeInternal also matches the usual names of Kafka Connect's and MirrorMaker's topics, which those
// programs do not declare to the cluster.
func (r *router) mayBeInternal(topic string) bool {
	return r.IsInternal(topic) || admin.IsInternalTopic(topic) || strings.HasSuffix(topic, ".internal")
}

// noteSent makes the further letters of a sent record count as duplicates.
func (r *router) noteSent(ctx context.Context, rec *records.Record) error {
	l := deadletter.Parse(kafkaRecord(rec))
	if l.Incomplete {
		why, err := r.complete(ctx, l)
		if why != "" || err != nil {
			return err
		}
	}
	r.isDuplicate(l)
	return nil
}

func (r *router) isDuplicate(l *deadletter.Letter) bool {
	id, ok := l.ID()
	if !ok || r.seen[id] {
		return ok
	}
	if len(r.seen) >= seenLettersMax {
		clear(r.seen)
	}
	r.seen[id] = true
	return false
}

// complete reads the original record into a dead letter, with the caller's credentials.
func (r *router) complete(ctx context.Context, l *deadletter.Letter) (deadletter.Reason, error) {
	if !r.known.Has(l.Topic) {
		return skipMissing, nil
	}
	if _, exists := r.known[l.Topic].Partitions[l.Partition]; !exists {
		return skipDeleted, nil
	}
	if r.origins[l.Topic] == nil {
		if len(r.origins) >= originReadersMax {
			clear(r.origins)
		}
		r.origins[l.Topic] = &records.Reader{Client: r.Reader.Client, Topic: l.Topic, Committed: true}
	}
	rec, err := r.origins[l.Topic].At(ctx, r.Clock, l.Partition, l.Offset)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return skipDenied, nil
	case err != nil:
		return "", fmt.Errorf("cannot read the original message at offset %d of %s-%d: %w", l.Offset, l.Topic, l.Partition, err)
	case rec == nil:
		return skipDeleted, nil
	case !l.Describes(r.known[l.Topic].ID, kafkaRecord(rec)):
		return skipReplaced, nil
	}
	l.Key, l.Value, l.Headers = rec.Key, rec.Value, rec.Headers
	return "", nil
}

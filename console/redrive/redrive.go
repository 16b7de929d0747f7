package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/internal/deadletter"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/job"
)

// Kind is the job.Record.Kind of a redrive.
const Kind = "redrive"

const adminTimeout = time.Minute

// Options are a user's choices.
type Options struct {
	To     string   `json:"to"`     // overrides the original topic
	Only   []string `json:"only"`   // if not nil, the destinations that the user has confirmed
	Rate   int      `json:"rate"`   // records per second; 0 means unlimited
	Remove bool     `json:"remove"` // delete the letters after all were sent
	Total  int      `json:"total"`  // the number of letters that the preview would send
}

// Redrive describes a redrive. Call Prepare first.
type Redrive struct {
	Options
	// Reader reads the committed records of the dead letter topic, with the user's credentials.
	Reader *records.Reader
	Clock  clock.Clock
	Query  records.Query // only the ranges, the filter and Withheld apply
	// IsInternal reports whether a topic holds the state of the cluster or of a service.
	IsInternal func(topic string) bool
	// IsMasked reports whether the user may see only parts of a topic's records.
	IsMasked func(topic string) bool

	known kadm.TopicDetails
}

// The kinds of errors that Prepare returns.
var (
	ErrNoTarget = errors.New("does not exist or is the dead letter queue itself")
	ErrInternal = errors.New("is an internal topic, which holds the state of the cluster or of a service")
	ErrNoDelete = errors.New("nothing was sent, because deleting the messages requires the Delete permission")
)

// Prepare checks everything that could reject the redrive, and returns the dead letter topic.
func (r *Redrive) Prepare(ctx context.Context) (queue kadm.TopicDetail, err error) {
	client := r.Reader.Client
	r.known, err = kadm.NewClient(client).ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx))
	queue = r.known[r.Reader.Topic]
	switch {
	case err != nil:
		return queue, err
	case r.To != "" && (!r.known.Has(r.To) || r.To == queue.Topic):
		return queue, fmt.Errorf("target topic %q %w", r.To, ErrNoTarget)
	case r.To != "" && r.IsInternal(r.To) && !deadletter.IsRepartitionTopic(r.To): // that holds records, not state
		return queue, fmt.Errorf("%s %w", r.To, ErrInternal)
	case r.Remove && job.IsDenied(queue, kadm.OpDelete):
		return queue, fmt.Errorf("%w on topic %s", ErrNoDelete, queue.Topic)
	}
	if r.Remove {
		_, err = admin.NewClient(client, adminTimeout).PlanPurge(ctx, admin.PurgeSpec{}, queue.Topic)
		if err != nil {
			return queue, fmt.Errorf("nothing was sent, because the messages could not be deleted afterwards: %w", err)
		}
	}
	err = job.CheckAccess(ctx, client, queue, Group(queue.Topic))
	if err != nil {
		return queue, fmt.Errorf("a redrive must remember what it has sent, and %w", err)
	}
	return queue, nil
}

// Preview counts the letters that would be sent and skipped, and calls report as it proceeds.
func (r *Redrive) Preview(ctx context.Context, report func(job.Record, records.Progress) error) error {
	counts := job.Record{To: map[string]int{}, Skipped: map[string]int{}}
	p := r.newPass(job.NewLimits(r.Reader.Client), counts.Skipped)
	p.memory.read = func(ctx context.Context, group string) (map[int32]*sheet, error) {
		return job.ReadNotes[sheet](ctx, r.Reader.Client, group, r.Reader.Topic, false)
	}
	return p.run(ctx, r.Query.Ranges, func(items []job.Item[source], progress records.Progress) error {
		for _, item := range items {
			counts.To[item.Topic]++
		}
		counts.Total += len(items)
		return report(counts, progress)
	})
}

// Work sends the letters. It is the work of job.Run, with Group as the lock.
func (r *Redrive) Work(ctx context.Context, s *job.Session) error {
	s.Skipped = map[string]int{}
	p := r.newPass(s.Limits, s.Skipped)
	p.discount = s.Sent
	p.memory.read = func(ctx context.Context, group string) (map[int32]*sheet, error) {
		return job.ReadStable[sheet](ctx, s, group)
	}
	// A continued job must not reach the letters that have arrived since its preview.
	ranges := slices.Clone(r.Query.Ranges)
	for i, part := range ranges {
		ranges[i].To = 0
		if int(part.Partition) < len(s.Ends) {
			ranges[i].To = min(part.To, s.Ends[part.Partition])
		}
	}
	err := p.run(ctx, ranges, func(items []job.Item[source], _ records.Progress) error {
		return job.Send(ctx, s, items, func(sent []source) ([]job.Note, error) {
			spans := make([]job.Span, len(sent))
			for i, letter := range sent {
				spans[i] = letter.Span
			}
			// A stop must not abort the step.
			return p.memory.add(context.WithoutCancel(ctx), items[0].Source.partition, spans)
		})
	})
	if err != nil || !r.Remove {
		return err
	}
	unsent := Unsent(s.Skipped)
	if unsent > 0 {
		return fmt.Errorf("nothing was deleted, because %d of the messages could not be sent", unsent)
	}
	err = s.CheckTopic(ctx) // DeleteRecords identifies a topic only by its name
	if err == nil {
		err = admin.NewClient(s.Client, adminTimeout).DeleteRecords(ctx, p.handled)
	}
	if err != nil {
		return fmt.Errorf("all messages were sent, but deleting them from the dead letter queue failed: %w", err)
	}
	s.Removed = len(p.handled) > 0
	return nil
}

// NewRecord returns the record of a new job for the redrive.
func (r *Redrive) NewRecord(id string) job.Record {
	record := job.Record{
		ID: id, Kind: Kind, Topic: r.Reader.Topic, Lock: Group(r.Reader.Topic), Started: r.Clock.Wall(),
		Total: r.Total, To: map[string]int{},
	}
	for _, part := range r.Query.Ranges {
		record.Ends = append(record.Ends, make([]int64, max(int(part.Partition)+1-len(record.Ends), 0))...)
		record.Ends[part.Partition] = part.To
	}
	return record
}

// Unsent returns the number of skipped letters whose message has not been sent by any redrive.
func Unsent(skipped map[string]int) (n int) {
	for _, count := range skipped { //det:ok a sum
		n += count
	}
	return n - skipped[string(skipSent)] - skipped[string(skipDuplicate)]
}

// source is the position of a letter. The span includes the offsets before it that have no record.
type source struct {
	partition int32
	job.Span
}

func (s source) String() string {
	return fmt.Sprintf("the dead letter at offset %d of partition %d", s.To-1, s.partition)
}

// pass is one scan of the dead letter topic.
type pass struct {
	router
	memory  memory
	skipped map[string]int
	// discount is the number of sent letters that are not counted as skipped, because this job has sent them.
	discount int
	handled  kadm.Offsets // the offset after the last letter of each partition
}

func (r *Redrive) newPass(limits *job.Limits, skipped map[string]int) *pass {
	return &pass{
		router: router{
			Redrive: r, limits: limits, origins: map[string]*records.Reader{}, seen: map[deadletter.ID]bool{},
		},
		memory:  memory{topic: r.known[r.Reader.Topic], epoch: r.Clock.Wall()},
		skipped: skipped, handled: kadm.Offsets{},
	}
}

// run calls send with the letters of one partition at a time. It applies the filter itself, because it must tell the
// offsets without a record from those of other letters.
func (p *pass) run(ctx context.Context, ranges []records.Range, send sender) error {
	err := p.memory.load(ctx)
	if err != nil {
		return err
	}
	next := map[int32]int64{}
	for _, part := range ranges {
		next[part.Partition] = part.From
	}
	q := records.Query{Ranges: ranges, Withheld: p.Query.Withheld}
	last, err := p.Reader.Search(ctx, p.Clock, q, func(list []*records.Record, progress records.Progress) error {
		var items []job.Item[source]
		bytes := 0
		for _, rec := range list {
			at := source{rec.Partition, job.Span{From: next[rec.Partition], To: rec.Offset + 1}}
			next[rec.Partition] = at.To
			item, err := p.examine(ctx, rec, at)
			if item.Record != nil {
				items = append(items, item)
				bytes += (&records.Record{Key: item.Key, Value: item.Value, Headers: item.Headers}).Size()
			}
			if err == nil && bytes >= job.StepBytesMax {
				err = send(items, progress)
				items, bytes = nil, 0
			}
			if err != nil {
				return err
			}
		}
		return send(items, progress)
	})
	if err != nil {
		return err
	}
	for _, part := range ranges {
		if next[part.Partition] > part.From {
			p.handled.AddOffset(p.Reader.Topic, part.Partition, next[part.Partition], -1)
		}
	}
	return cmp.Or(ctx.Err(), send(nil, last))
}

type sender func([]job.Item[source], records.Progress) error

// examine returns the item to send for a letter. The item has no record if the letter is skipped.
func (p *pass) examine(ctx context.Context, rec *records.Record, at source) (item job.Item[source], err error) {
	if p.Query.Filter != nil && !p.Query.Filter(rec) {
		return item, nil
	}
	isSent, err := p.memory.has(ctx, rec.Partition, rec.Offset)
	if err != nil {
		return item, err
	}
	var why deadletter.Reason
	if isSent {
		why, err = skipSent, p.noteSent(ctx, rec)
	} else {
		item.Source = at
		item.Record, why, err = p.route(ctx, rec)
	}
	if isSent && p.discount > 0 {
		p.discount--
	} else if why != "" {
		p.skipped[string(why)]++
	}
	return item, err
}

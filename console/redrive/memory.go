package redrive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/job"
)

// A note holds about 3,000 bytes, but a filter can leave any number of gaps between the sent letters. The head of a
// partition therefore keeps only the longest spans. The others move to pages, which are notes in further groups.
const (
	headSpansMax = 100
	pageOffsets  = 8192
)

// Group returns the group that remembers the sent letters of a topic. It is also the lock of the topic's redrives.
func Group(topic string) string { return job.Prefix(topic) + "redrive" }

// sheet is a head or a page.
type sheet struct {
	// TopicID reveals a recreated topic, whose offsets belong to other letters.
	TopicID [16]byte
	// Epoch ties pages to their head, so that deleting the head's group forgets everything.
	Epoch int64
	Sent  job.Set
	Pages job.Set `json:",omitempty"` // of a head: the numbers of its pages
}

// memory is the set of the letters that have been sent.
type memory struct {
	topic kadm.TopicDetail
	epoch int64 // for new heads
	read  func(ctx context.Context, group string) (map[int32]*sheet, error)
	heads map[int32]*sheet
	// recent holds the last page that was used in each partition.
	recent map[int32]page
}

type page struct {
	number int64
	*sheet
}

func (m *memory) load(ctx context.Context) (err error) {
	m.recent = map[int32]page{}
	m.heads, err = m.read(ctx, Group(m.topic.Topic))
	maps.DeleteFunc(m.heads, func(_ int32, head *sheet) bool { return head.TopicID != m.topic.ID })
	return err
}

func (m *memory) head(partition int32) *sheet {
	if m.heads[partition] == nil {
		m.heads[partition] = &sheet{TopicID: m.topic.ID, Epoch: m.epoch}
	}
	return m.heads[partition]
}

func (m *memory) pageGroup(number int64) string {
	return fmt.Sprint(Group(m.topic.Topic), ".", number)
}

// page returns a page, which is empty if the head does not list it.
func (m *memory) page(ctx context.Context, partition int32, number int64) (*sheet, error) {
	recent := m.recent[partition]
	if recent.sheet != nil && recent.number == number {
		return recent.sheet, nil
	}
	head := m.head(partition)
	found := &sheet{TopicID: head.TopicID, Epoch: head.Epoch}
	if head.Pages.Has(number) {
		stored, err := m.read(ctx, m.pageGroup(number))
		if err != nil {
			return nil, err
		}
		found = stored[partition]
		if found == nil || found.Epoch != head.Epoch {
			const format = "group %s, which lists sent letters, was deleted: to send all letters again, delete group %s"
			return nil, fmt.Errorf(format, m.pageGroup(number), Group(m.topic.Topic))
		}
	}
	m.recent[partition] = page{number, found}
	return found, nil
}

func (m *memory) has(ctx context.Context, partition int32, offset int64) (bool, error) {
	if m.head(partition).Sent.Has(offset) {
		return true, nil
	}
	page, err := m.page(ctx, partition, offset/pageOffsets)
	return err == nil && page.Sent.Has(offset), err
}

// add adds spans of one partition, and returns the notes that store the change.
func (m *memory) add(ctx context.Context, partition int32, spans []job.Span) ([]job.Note, error) {
	head := m.head(partition)
	for _, span := range spans {
		head.Sent.Add(span)
	}
	note := func(group string, s *sheet) job.Note {
		return job.Note{Group: group, Partition: partition, Value: s, Permanent: true}
	}
	notes := []job.Note{note(Group(m.topic.Topic), head)}
	last := int64(-1)
	for _, span := range head.takeShortest() {
		for number := span.From / pageOffsets; number*pageOffsets < span.To; number++ {
			page, err := m.page(ctx, partition, number)
			if err != nil {
				return nil, err
			}
			page.Sent.Add(job.Span{From: max(span.From, number*pageOffsets), To: min(span.To, (number+1)*pageOffsets)})
			head.Pages.Add(job.Span{From: number, To: number + 1})
			if number != last {
				notes = append(notes, note(m.pageGroup(number), page))
			}
			last = number
		}
	}
	return notes, nil
}

// takeShortest removes and returns the shortest spans of a full head, in the order of their offsets.
func (s *sheet) takeShortest() (taken []job.Span) {
	if len(s.Sent) <= headSpansMax {
		return nil
	}
	slices.SortStableFunc(s.Sent, func(a, b job.Span) int { return cmp.Compare(b.To-b.From, a.To-a.From) })
	s.Sent, taken = slices.Clone(s.Sent[:headSpansMax/2]), s.Sent[headSpansMax/2:]
	byOffset := func(a, b job.Span) int { return cmp.Compare(a.From, b.From) }
	slices.SortFunc(s.Sent, byOffset)
	slices.SortFunc(taken, byOffset)
	return taken
}

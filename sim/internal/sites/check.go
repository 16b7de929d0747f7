package sites

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/sim/internal/actor"
)

// partitionLog is the content of a partition.
type partitionLog struct {
	start, stable, end int64
	compacted          bool
	// all holds the records by offset, and visible those that read_committed consumers get.
	all, visible map[int64]*kgo.Record
	markers      []*kgo.Record
}

// contents is the content of a site.
type contents struct {
	name    string
	logs    map[string]*partitionLog // by topic-partition
	offsets map[string]int64         // of the group
}

func partitionName(topic string, partition int32) string {
	return fmt.Sprintf("%s-%d", topic, partition)
}

// has is a regex.Matcher for the mirrored topics.
func (s *site) has(name string) (bool, error) {
	return slices.ContainsFunc(s.topics, func(t actor.TopicSpec) bool { return t.Name == name }), nil
}

// describe returns the mirrored topics, or an error if one is missing.
func (s *site) describe(ctx context.Context) ([]*mirroring.Topic, error) {
	catalog, err := s.Describe(ctx, s.has)
	if err != nil {
		return nil, err
	}
	if len(catalog.Topics) != len(s.topics) {
		return nil, fmt.Errorf("site %s has %d topics", s.name, len(catalog.Topics))
	}
	return catalog.Topics, nil
}

func (o *Operator) readBoth(from, to *site) (source, target *contents, err error) {
	err = o.retry("read both sites", func(ctx context.Context) (err error) {
		if target, err = to.read(ctx); err == nil {
			source, err = from.read(ctx)
		}
		return err
	})
	return source, target, err
}

func (s *site) read(ctx context.Context) (*contents, error) {
	topics, err := s.describe(ctx)
	if err != nil {
		return nil, err
	}
	var at [3]mirroring.Offsets
	for i, position := range []mirroring.Position{mirroring.LogStart(), mirroring.LastStable(), mirroring.HighWatermark()} {
		if at[i], err = s.Offsets(ctx, topics, position); err != nil {
			return nil, err
		}
	}
	c := &contents{name: s.name, logs: map[string]*partitionLog{}, offsets: map[string]int64{}}
	for _, t := range topics {
		for p, ref := range t.Partitions {
			l := &partitionLog{start: at[0][t.Name][p], stable: at[1][t.Name][p], end: at[2][t.Name][p]}
			l.compacted = slices.ContainsFunc(s.topics, func(spec actor.TopicSpec) bool { return spec.Name == t.Name && spec.Compacted })
			if l.visible, err = s.records(ctx, ref, l.start, l.stable, true); err != nil {
				return nil, err
			}
			if l.all, err = s.records(ctx, ref, l.start, l.end, false); err != nil {
				return nil, err
			}
			l.markers, err = s.markers(ctx, ref, l.start, l.end)
			if err != nil {
				return nil, err
			}
			c.logs[ref.String()] = l
		}
	}
	groups, err := s.Groups(ctx, regex.Equal(group))
	for _, g := range groups {
		for _, o := range g.Offsets.Sorted() {
			c.offsets[partitionName(o.Topic, o.Partition)] = o.At
		}
	}
	return c, err
}

func (s *site) records(ctx context.Context, ref mirroring.Ref, from, to int64, committed bool) (map[int64]*kgo.Record, error) {
	all := map[int64]*kgo.Record{}
	for r, err := range s.Records(ctx, ref, from, to, committed) {
		if err != nil {
			return nil, err
		}
		all[r.Offset] = r
	}
	return all, nil
}

// markers returns the transaction markers of a partition between two offsets.
func (s *site) markers(ctx context.Context, ref mirroring.Ref, from, to int64) (markers []*kgo.Record, err error) {
	call := &mirroring.Call{Ref: ref}
	for call.Offset = from; call.Offset < to; {
		err = s.Retry(ctx, []*mirroring.Call{call}, func(calls []*mirroring.Call) { s.Fetch(ctx, calls, false) })
		if err != nil {
			return nil, err
		}
		opts := kgo.ProcessFetchPartitionOpts{Offset: call.Offset, KeepControlRecords: true}
		got, next := kgo.ProcessFetchPartition(opts, call.Fetched, kgo.DefaultDecompressor(), nil)
		if got.Err != nil || next <= call.Offset {
			return nil, cmp.Or(got.Err, mirroring.ErrIncomplete)
		}
		call.Offset = next
		markers = append(markers, slices.DeleteFunc(got.Records, func(r *kgo.Record) bool { return !r.Attrs.IsControl() })...)
	}
	return markers, nil
}

func equal(a, b *kgo.Record) bool {
	sameHeader := func(a, b kgo.RecordHeader) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	return a != nil && b != nil && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) &&
		a.Timestamp.UnixMilli() == b.Timestamp.UnixMilli() && slices.EqualFunc(a.Headers, b.Headers, sameHeader)
}

func sorted[K int64 | string, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// checkAborted returns an error if a record is visible although its writer aborted it.
func (c *contents) checkAborted() error {
	for _, name := range sorted(c.logs) {
		for _, offset := range sorted(c.logs[name].visible) {
			if r := c.logs[name].visible[offset]; bytes.HasPrefix(r.Value, []byte(abortedPrefix)) {
				return fmt.Errorf("site %s shows the aborted record %s at offset %d of %s", c.name, r.Value, offset, name)
			}
		}
	}
	return nil
}

// checkAcked returns an error if a record that the site has acknowledged is missing.
func (c *contents) checkAcked(acked []*kgo.Record) error {
	for _, r := range acked {
		name := partitionName(r.Topic, r.Partition)
		if l := c.logs[name]; r.Offset >= l.start && !equal(l.all[r.Offset], r) {
			return fmt.Errorf("site %s acknowledged %s at offset %d of %s, and does not have it", c.name, r.Value, r.Offset, name)
		}
	}
	return nil
}

// isOpenAt reports whether r belongs to a transaction that has no marker below an offset. A failover at that
// offset aborts it.
func (l *partitionLog) isOpenAt(r *kgo.Record, offset int64) bool {
	return r.Attrs.IsTransactional() && !slices.ContainsFunc(l.markers, func(marker *kgo.Record) bool {
		return marker.ProducerID == r.ProducerID && r.Offset < marker.Offset && marker.Offset < offset
	})
}

// checkPrefix returns an error unless each log of a promoted target is a prefix of its source up to its
// entry in ends, and shows only records that the source shows. With whole, both must be equal. deleted has the
// offsets below which the operator has deleted records in either site.
func (c *contents) checkPrefix(source *contents, ends, deleted map[string]int64, whole bool) error {
	for _, name := range sorted(c.logs) {
		to, from, end, compacted := c.logs[name], source.logs[name], ends[name], c.logs[name].compacted
		offset, committed := c.offsets[name]
		switch want, ok := source.offsets[name]; {
		case end > from.end || whole && end < from.end:
			return fmt.Errorf("%s was promoted at offset %d, but its source ends at %d", name, end, from.end)
		case to.stable < to.end:
			return fmt.Errorf("%s has an open transaction at offset %d after its promotion", name, to.stable)
		case committed && offset > end, whole && ok && offset != max(want, to.start):
			return fmt.Errorf("the group has the offset %d in %s, which was promoted at %d, and %d in its source", offset, name, end, want)
		case whole && compacted && !maps.Equal(to.table(), from.table()):
			return fmt.Errorf("%s has the rows %v, but its source has %v", name, to.table(), from.table())
		}
		for _, offset := range offsetsOf(to, from, max(from.start, deleted[name]), end) {
			a, b := to.all[offset], from.all[offset]
			switch shown, wanted := to.visible[offset] != nil, from.visible[offset] != nil; {
			case compacted && b == nil && (!shown || from.supersedes(a)):
			case compacted && a == nil && (!wanted || from.supersedes(b) || from.isOpenAt(b, end)):
			case compacted && a == nil && to.supersedes(b): // an open transaction can hide the later record in the source
			case !equal(a, b):
				return fmt.Errorf("%s differs from its source at offset %d", name, offset)
			case shown && !wanted && offset < from.stable, whole && wanted && !shown:
				return fmt.Errorf("the record at offset %d of %s is visible in only one site (in the target: %t)", offset, name, shown)
			}
		}
	}
	return nil
}

// supersedes reports whether the log shows a later record with the key of r.
func (l *partitionLog) supersedes(r *kgo.Record) bool {
	return slices.ContainsFunc(sorted(l.visible), func(at int64) bool { return at > r.Offset && bytes.Equal(l.visible[at].Key, r.Key) })
}

// offsetsOf returns the offsets in [start, end) at which either log has a record.
func offsetsOf(a, b *partitionLog, start, end int64) []int64 {
	offsets := slices.AppendSeq(slices.Collect(maps.Keys(a.all)), maps.Keys(b.all)) //det:ok sorted below
	slices.Sort(offsets)
	return slices.DeleteFunc(slices.Compact(offsets), func(o int64) bool { return o < start || o >= end })
}

func (l *partitionLog) table() map[string]string {
	rows := map[string]string{}
	for _, offset := range sorted(l.visible) {
		r := l.visible[offset]
		if rows[string(r.Key)] = string(r.Value); r.Value == nil {
			delete(rows, string(r.Key))
		}
	}
	return rows
}

// archive is a cutover.Archive in memory.
type archive struct{ added, durable []*kgo.Record }

func (a *archive) Add(r *kgo.Record, _ bool) error { a.added = append(a.added, r); return nil }
func (a *archive) Commit() error                   { a.durable = a.added; return nil }

// checkSaved returns an error if an event that a former source showed is neither visible in the promoted
// site nor saved.
func (a *archive) checkSaved(former, promoted *contents) error {
	for p := range int32(eventsPartitions) {
		name := partitionName(eventsTopic, p)
		for _, offset := range sorted(former.logs[name].visible) {
			r := former.logs[name].visible[offset]
			if offset < promoted.logs[name].start { // deleted on request
				continue
			}
			if !equal(promoted.logs[name].visible[offset], r) && !slices.ContainsFunc(a.durable, func(saved *kgo.Record) bool { return equal(saved, r) }) {
				return fmt.Errorf("the reversal lost %s at offset %d of %s", r.Value, offset, name)
			}
		}
	}
	return nil
}

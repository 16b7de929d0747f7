package cutover

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Comparison is the result of Verify for one partition.
type Comparison struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// From and To limit the offsets that were compared, and Records is the number of equal records.
	From    int64 `json:"from"`
	To      int64 `json:"to"`
	Records int64 `json:"records"`
	// Behind is the number of the source's offsets that have not been copied.
	Behind int64 `json:"behind"`
	// Difference describes the first difference. It is empty if there is none.
	Difference string `json:"difference,omitempty"`
}

// verifiers is the number of partitions that are compared concurrently.
const verifiers = 8

// Verify compares the offsets, keys, values, headers and timestamps that read_committed consumers see in
// both clusters. It compares a promoted topic up to its promotion. progress receives the number of
// finished and of all partitions, and is never called concurrently.
func (o *Operator) Verify(ctx context.Context, progress func(done, all int)) ([]Comparison, error) {
	source, target, err := o.describe(ctx)
	if err != nil {
		return nil, err
	}
	topics, err := following(source, target, mirrorapi.Following, mirrorapi.Stopping, mirrorapi.Promoted)
	if err != nil {
		return nil, err
	}
	from, to, err := o.snapshots(ctx, source, topics)
	if err != nil {
		return nil, err
	}
	var all []*comparer
	for _, t := range topics {
		for p := range max(len(t.Partitions), len(from.end[t.Name])) {
			all = append(all, newComparer(source, t, int32(p), from, to))
		}
	}
	if !o.DryRun {
		err = o.compareAll(ctx, all, progress)
	}
	results := make([]Comparison, len(all))
	for i, c := range all {
		results[i] = c.Comparison
	}
	return results, err
}

func (o *Operator) compareAll(ctx context.Context, all []*comparer, progress func(done, all int)) (first error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work, errs := make(chan *comparer, len(all)), make(chan error)
	for _, c := range all {
		work <- c
	}
	close(work)
	var workers sync.WaitGroup
	defer workers.Wait()
	for range verifiers {
		workers.Go(func() {
			for c := range work {
				errs <- c.run(ctx, o.Link)
			}
		})
	}
	for done := range all {
		if first = cmp.Or(first, <-errs); first != nil {
			cancel()
		}
		progress(done+1, len(all))
	}
	return first
}

// comparer compares one partition.
type comparer struct {
	Comparison
	refs [2]mirroring.Ref // in the source and in the target
	// latest is nil unless the topic is compacted. It holds the offset of each key's value on both sides,
	// plus one. Zero means that the key is absent or deleted.
	latest    map[[16]byte][2]int64
	compacted bool
}

// newComparer compares the offsets of a partition, and selects the range of records to compare.
func newComparer(source *mirroring.Catalog, t *mirroring.Topic, p int32, from, to snapshot) *comparer {
	c := &comparer{Comparison: Comparison{Topic: t.Name, Partition: p}, compacted: t.Compacted()}
	at := func(o mirroring.Offsets) int64 { offset, _ := o.At(t.Name, p); return offset }
	if c.Difference = t.Mismatch(source); c.Difference != "" {
		if t.State() == mirrorapi.Promoted && int(p) < len(t.Partitions) && len(from.end[t.Name]) > 0 && source.Topic(t.Name).IDText() == t.Source().TopicID {
			c.Difference = "" // it has gained partitions since its promotion
		} else {
			return c
		}
	}
	end, following := at(to.end), t.State() == mirrorapi.Following
	if ends := mirrorapi.ParseEnds(t.Configs[mirrorapi.EndsConfig].Value); !following {
		end = min(end, at(from.end))
		if int(p) < len(ends) {
			end = ends[p]
		}
	}
	if c.Behind = max(at(from.end)-end, 0); int(p) >= min(len(t.Partitions), len(from.end[t.Name])) {
		return c
	}
	c.refs = [2]mirroring.Ref{source.Topic(t.Name).Partitions[p], t.Partitions[p]}
	c.From = max(at(from.start), at(to.start))
	c.To = max(c.From, min(end, at(from.stable), at(to.stable)))
	switch {
	case end > at(from.end):
		c.Difference = fmt.Sprintf("the target ends at offset %d, but the source at %d", end, at(from.end))
	case !following:
	case end < at(from.start) && c.Behind > 0:
		c.Difference = fmt.Sprintf("the source has deleted the offsets %d to %d, which were not copied", end, at(from.start)-1)
	case at(to.start) > at(from.start):
		c.Difference = fmt.Sprintf("the target starts at offset %d, but the source at %d", at(to.start), at(from.start))
	case c.Behind == 0 && at(to.stable) < at(from.stable):
		c.Difference = fmt.Sprintf("the transaction at offset %d is open only in the target", at(to.stable))
	}
	return c
}

// run compares the records.
func (c *comparer) run(ctx context.Context, l mirroring.Link) error {
	if c.Difference != "" || c.From >= c.To {
		return nil
	}
	clusters := [2]*mirroring.Cluster{l.Source, l.Target}
	if c.compacted {
		c.latest = map[[16]byte][2]int64{}
		defer func() { c.latest = nil }()
	}
	err := c.merge(clusters[0].Records(ctx, c.refs[0], c.From, c.To, true), clusters[1].Records(ctx, c.refs[1], c.From, c.To, true))
	if err != nil || c.Difference != "" || !c.compacted {
		return err
	}
	for side := 0; side < len(clusters) && c.firstKeyDifference() >= 0; side++ {
		if err := c.forgetRewritten(ctx, clusters[side], c.refs[side]); err != nil {
			return err
		}
	}
	if offset := c.firstKeyDifference(); offset >= 0 {
		c.Difference = fmt.Sprintf("the record at offset %d is the value of its key in only one cluster", offset)
	}
	return nil
}

// merge reads both sides in the order of their offsets, until it finds a difference.
func (c *comparer) merge(source, target iter.Seq2[*kgo.Record, error]) error {
	nextSource, stopSource := iter.Pull2(source)
	defer stopSource()
	nextTarget, stopTarget := iter.Pull2(target)
	defer stopTarget()
	a, errA, _ := nextSource()
	b, errB, _ := nextTarget()
	for errA == nil && errB == nil && c.Difference == "" && (a != nil || b != nil) {
		inSource, inTarget := b == nil || a != nil && a.Offset <= b.Offset, a == nil || b != nil && b.Offset <= a.Offset
		switch {
		case inSource && inTarget && equal(a, b):
			c.Records++
		case inSource && inTarget:
			c.Difference = fmt.Sprintf("the records at offset %d differ", a.Offset)
		case c.compacted:
		case inSource:
			c.Difference = fmt.Sprintf("only the source has a record at offset %d", a.Offset)
		default:
			c.Difference = fmt.Sprintf("only the target has a record at offset %d", b.Offset)
		}
		if inSource {
			c.note(0, a)
			a, errA, _ = nextSource()
		}
		if inTarget {
			c.note(1, b)
			b, errB, _ = nextTarget()
		}
	}
	return cmp.Or(errA, errB)
}

func equal(a, b *kgo.Record) bool {
	same := func(x, y []byte) bool { return bytes.Equal(x, y) && (x == nil) == (y == nil) }
	return same(a.Key, b.Key) && same(a.Value, b.Value) && a.Timestamp.Equal(b.Timestamp) &&
		slices.EqualFunc(a.Headers, b.Headers, func(x, y kgo.RecordHeader) bool { return x.Key == y.Key && same(x.Value, y.Value) })
}

func hashOf(key []byte) [16]byte { sum := sha256.Sum256(key); return [16]byte(sum[:]) }

// note records the latest value of a key in a compacted topic.
func (c *comparer) note(side int, r *kgo.Record) {
	if !c.compacted || r.Key == nil {
		return
	}
	key := hashOf(r.Key)
	latest := c.latest[key]
	if latest[side] = 0; r.Value != nil {
		latest[side] = r.Offset + 1
	}
	c.latest[key] = latest
}

// firstKeyDifference returns the lowest offset of a value that only one side has for its key, or -1.
func (c *comparer) firstKeyDifference() int64 {
	first := int64(-1)
	for _, latest := range c.latest { //det:ok a minimum
		if offset := max(latest[0], latest[1]) - 1; latest[0] != latest[1] && (first < 0 || offset < first) {
			first = offset
		}
	}
	return first
}

// forgetRewritten excludes the keys that have records after the compared range, which allow a cleaner
// to remove their values within that range.
func (c *comparer) forgetRewritten(ctx context.Context, cluster *mirroring.Cluster, ref mirroring.Ref) error {
	end := &mirroring.Call{Ref: ref}
	if err := cluster.Retry(ctx, []*mirroring.Call{end}, func(calls []*mirroring.Call) { cluster.List(ctx, calls, mirroring.LastStable()) }); err != nil {
		return err
	}
	for r, err := range cluster.Records(ctx, end.Ref, c.To, end.End, true) {
		if err != nil {
			return err
		}
		delete(c.latest, hashOf(r.Key))
	}
	return nil
}

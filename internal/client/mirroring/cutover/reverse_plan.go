package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// plan describes how one topic is reversed. Its slices are indexed by the partitions of to.
type plan struct {
	ReversedTopic
	from, to *mirroring.Topic
	// common holds the offsets below which both topics have the same batches.
	common []int64
	// cuts holds the offsets at which the mirror continues. They are below common if from has aborted a
	// transaction that began there.
	cuts    []int64
	rewinds []mirrorapi.Rewind
	// The offsets of to, and the log start offsets of from.
	start, stable, end, fromStart []int64
}

// planReversal plans the reversal of frozen topics.
func (o *Operator) planReversal(ctx context.Context, source *mirroring.Catalog, topics []*mirroring.Topic) (plans []*plan, err error) {
	// The leader epochs are read before the offsets, so that the controller rejects the truncations if a
	// new leader has more records.
	target, err := o.describeTarget(ctx)
	if err != nil {
		return nil, err
	}
	current := namesakes(target, topics)
	if !slices.EqualFunc(current, topics, func(a, b *mirroring.Topic) bool { return a.ID == b.ID }) {
		return nil, errors.New("a topic was deleted during the operation")
	}
	if err := o.Target.DescribeConfigs(ctx, current, nil); err != nil {
		return nil, err
	}
	for i, t := range current {
		if t.Err != nil {
			return nil, fmt.Errorf("describe topic %s in the target: %w", t.Name, t.Err)
		}
		for _, name := range []string{mirrorapi.StateConfig, mirrorapi.SourceConfig} { // this broker may not have applied the last change
			t.Configs[name] = topics[i].Configs[name]
		}
	}
	from, to, err := o.snapshots(ctx, source, current)
	if err != nil {
		return nil, err
	}
	for _, t := range current {
		p := &plan{
			ReversedTopic: ReversedTopic{Topic: t.Name}, from: source.Topic(t.Name), to: t, common: make([]int64, len(t.Partitions)),
			start: to.start[t.Name], stable: to.stable[t.Name], end: to.end[t.Name], fromStart: from.start[t.Name],
		}
		copy(p.common, mirrorapi.ParseEnds(p.from.Configs[mirrorapi.EndsConfig].Value))
		if err := o.complete(ctx, p); err != nil {
			return nil, fmt.Errorf("topic %s: %w", t.Name, err)
		}
		plans = append(plans, p)
	}
	return plans, nil
}

// complete decides where to truncate the partitions of a topic, or that it must be recreated.
func (o *Operator) complete(ctx context.Context, p *plan) error {
	p.cuts = slices.Clone(p.common)
	var diverged []*mirroring.Call
	for i := range p.cuts {
		if p.cuts[i] = min(p.cuts[i], p.end[i]); p.end[i] > p.cuts[i] && i < len(p.fromStart) && p.cuts[i] > p.fromStart[i] {
			diverged = append(diverged, &mirroring.Call{Ref: p.from.Partitions[i], Request: mirrorapi.Request{Offset: p.cuts[i]}})
		}
	}
	if err := o.Source.Retry(ctx, diverged, func(calls []*mirroring.Call) { o.precedeAborted(ctx, calls, p.fromStart) }); err != nil {
		return err
	}
	for _, call := range diverged {
		p.cuts[call.Partition] = call.Offset
	}
	for i, cut := range p.cuts {
		if cut < p.end[i] {
			p.rewinds = append(p.rewinds, mirrorapi.Rewind{Partition: int32(i), Offset: cut, Epoch: p.to.Partitions[i].Epoch})
			p.Truncated += p.end[i] - cut
		}
	}
	reason, err := o.reasonToRecreate(ctx, p)
	if p.Recreated = reason; reason != "" {
		p.Truncated = 0
		for i := range p.end {
			p.Truncated += p.end[i] - p.start[i]
		}
	}
	return err
}

// precedeAborted lowers the Offset of each call until no aborted transaction spans it. A truncation
// cannot reopen a transaction, so its abort marker would leave the remaining records visible.
func (o *Operator) precedeAborted(ctx context.Context, calls []*mirroring.Call, starts []int64) {
	for len(calls) > 0 {
		o.Source.Fetch(ctx, calls, true)
		var lowered []*mirroring.Call
		for _, call := range calls {
			if call.Err != nil {
				continue
			}
			if _, err := mirroring.ParseBatch(call.Fetched.RecordBatches); err != nil {
				call.Err = mirroring.ErrIncomplete
				continue
			}
			before := call.Offset
			for _, t := range call.Fetched.AbortedTransactions {
				call.Offset = min(call.Offset, t.FirstOffset)
			}
			if call.Fetched = nil; call.Offset < before && call.Offset > starts[call.Partition] {
				lowered = append(lowered, call)
			}
		}
		calls = lowered
	}
}

// reasonToRecreate returns why truncation cannot make the topic a prefix of its new source, or "".
func (o *Operator) reasonToRecreate(ctx context.Context, p *plan) (string, error) {
	switch {
	case len(p.to.Partitions) > len(p.from.Partitions):
		return "it has more partitions than the source", nil
	case len(mirrorapi.FormatRewinds(p.rewinds)) > mirrorapi.ValueBytesMax:
		return "too many partitions differ", nil
	case p.to.Compacted() && len(p.rewinds) > 0:
		return "compaction may have replaced common records with records that are truncated", nil
	}
	for i, cut := range p.cuts {
		if cut < p.start[i] || cut < p.fromStart[i] {
			return "the last common records have been deleted", nil
		}
	}
	if p.to.Compacted() {
		return o.expiredTombstones(ctx, p)
	}
	if p.to.Configs["remote.storage.enable"].Value != "true" {
		return "", nil
	}
	tiered, err := o.Target.Offsets(ctx, []*mirroring.Topic{p.to}, mirroring.LastTiered())
	if err == nil && slices.ContainsFunc(p.rewinds, func(w mirrorapi.Rewind) bool { return tiered[p.Topic][w.Partition] >= w.Offset }) {
		return "records that differ are in the object store", nil
	}
	return "", err
}

// expiredTombstones returns a reason if the promotion is so old that the new source may have removed
// tombstones for the former source's records. The marker of the promotion has its time.
func (o *Operator) expiredTombstones(ctx context.Context, p *plan) (string, error) {
	i := slices.IndexFunc(p.common, func(end int64) bool { return end > 0 })
	retention, err := strconv.ParseInt(p.from.Configs["delete.retention.ms"].Value, 10, 64)
	if i < 0 || err != nil {
		return "", nil
	}
	marker := &mirroring.Call{Ref: p.from.Partitions[i], Request: mirrorapi.Request{Offset: p.common[i]}}
	err = o.Source.Retry(ctx, []*mirroring.Call{marker}, func(calls []*mirroring.Call) { o.Source.FetchHeaders(ctx, calls) })
	if err == nil && o.Source.Clock.Wall()-marker.Batch.MaxTimestamp > retention {
		return "the promotion is older than delete.retention.ms", nil
	}
	return "", err
}

// save counts the records that only the former source has, and adds them to archive unless this is a
// dry run. Below common, these are the records of transactions that the failover has aborted.
func (o *Operator) save(ctx context.Context, p *plan, archive Archive) error {
	for i, ref := range p.to.Partitions {
		shared, err := o.visible(ctx, p, i)
		if err != nil {
			return err
		}
		first := p.firstDoubtful(i)
		for _, part := range []struct {
			from, to int64
			decided  bool
		}{{first, p.stable[i], true}, {max(first, p.stable[i]), p.end[i], false}} {
			for r, err := range o.Target.Records(ctx, ref, part.from, part.to, part.decided) {
				if err != nil {
					return err
				}
				if _, found := slices.BinarySearch(shared, r.Offset); found {
					continue
				}
				if p.Saved++; o.DryRun {
					continue
				}
				if err := archive.Add(r, !part.decided && r.Attrs.IsTransactional()); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// firstDoubtful returns the first offset of a partition that the new source may not show. That includes
// open transactions, whose commit may have been acknowledged before their markers were written.
func (p *plan) firstDoubtful(i int) int64 { return max(min(p.cuts[i], p.stable[i]), p.start[i]) }

// visible returns the offsets of the new source's committed records from firstDoubtful to the end of the
// common batches.
func (o *Operator) visible(ctx context.Context, p *plan, i int) (offsets []int64, err error) {
	if i >= len(p.fromStart) || p.firstDoubtful(i) >= p.end[i] {
		return nil, nil
	}
	for r, err := range o.Source.Records(ctx, p.from.Partitions[i], max(p.firstDoubtful(i), p.fromStart[i]), p.common[i], true) {
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, r.Offset)
	}
	return offsets, nil
}

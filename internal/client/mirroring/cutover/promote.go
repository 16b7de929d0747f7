package cutover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// quietPeriod is how long the source's end offsets must not change before a promotion.
const quietPeriod = time.Second

// ErrLag reports that the target did not catch up with the source in time.
var ErrLag = errors.New("the mirror has not caught up")

// Promote waits until mirror topics have everything that their sources have, copies the configurations,
// groups and ACLs once more, and makes the topics writable. While it waits, it passes the reason to
// progress. If the source grows during the promotion, it returns both the result and an error.
func (o *Operator) Promote(ctx context.Context, wait time.Duration, progress func(string)) (Promotion, error) {
	result := newPromotion()
	source, topics, lag, err := o.catchUp(ctx, wait, progress)
	if err != nil {
		return result, err
	}
	result.Warnings = append(result.Warnings, lag.doubts...)
	if err := o.warnOfUncopied(ctx, &result); err != nil {
		return result, err
	}
	if err := o.copySettings(ctx, source, topics, lag.ends, &result); err != nil {
		return result, err
	}
	if o.DryRun {
		for _, t := range topics {
			result.Topics = append(result.Topics, PromotedTopic{t.Name, lag.ends[t.Name], lag.records[t.Name]})
		}
		if lag.reason != "" {
			result.Warnings = append(result.Warnings, "the promotion would wait, because "+lag.reason)
		}
		_, warnings, err := o.clamp(ctx, nil, lag.ends) // only for the groups that have members
		result.Warnings = append(result.Warnings, warnings...)
		return result, err
	}
	ends, err := o.stop(ctx, topics)
	if err == nil {
		err = o.open(ctx, topics, ends, &result)
	}
	if err != nil {
		return result, err
	}
	return result, o.checkComplete(ctx, namesakes(source, topics), ends)
}

// warnOfUncopied names the selected topics of the source that the target does not mirror, such as those
// that were created while no mirror ran.
func (o *Operator) warnOfUncopied(ctx context.Context, result *Promotion) error {
	const namesMax = 20
	target, err := o.describeTarget(ctx)
	if err != nil {
		return err
	}
	source, err := o.Source.Describe(ctx, o.Topics)
	if err != nil {
		return fmt.Errorf("describe the source: %w", err)
	}
	var names []string
	for _, from := range source.Topics {
		if t := target.Topic(from.Name); t == nil || t.State() == mirrorapi.None {
			names = append(names, from.Name)
		}
	}
	if len(names) > namesMax {
		names = append(names[:namesMax], fmt.Sprintf("and %d more", len(names)-namesMax))
	}
	if len(names) > 0 {
		result.Warnings = append(result.Warnings, "these topics of the source have no mirror topic and are not promoted: "+strings.Join(names, ", "))
	}
	return nil
}

// lag compares mirror topics with their sources.
type lag struct {
	ends    mirroring.Offsets // of the source
	records map[string]int64
	reason  string   // why the topics cannot be promoted yet
	doubts  []string // the partitions whose last records only one cluster has
}

// catchUp returns the topics to promote once they have had no lag for quietPeriod.
func (o *Operator) catchUp(ctx context.Context, wait time.Duration, progress func(string)) (source *mirroring.Catalog, topics []*mirroring.Topic, l lag, err error) {
	var before mirroring.Offsets
	for deadline := o.Target.Clock.Mono().Add(wait); ; before = l.ends {
		var target *mirroring.Catalog
		if source, target, err = o.describe(ctx); err != nil {
			return nil, nil, l, err
		}
		if topics, err = following(source, target, mirrorapi.Starting, mirrorapi.Following, mirrorapi.Stopping); err != nil {
			return nil, nil, l, err
		}
		if l, err = o.lagOf(ctx, source, topics); err != nil || o.DryRun {
			return source, topics, l, err
		}
		if l.reason == "" && before != nil {
			if maps.EqualFunc(before, l.ends, slices.Equal) {
				return source, topics, l, nil
			}
			l.reason = "producers are still writing to the source"
		}
		if l.reason != "" {
			if o.Target.Clock.Mono() >= deadline {
				return nil, nil, l, fmt.Errorf("%w within %s: %s", ErrLag, wait, l.reason)
			}
			progress(l.reason)
		}
		if !o.Target.Clock.Sleep(quietPeriod, ctx.Done()) {
			return nil, nil, l, ctx.Err()
		}
	}
}

// lagOf returns an error if waiting cannot remove the lag.
func (o *Operator) lagOf(ctx context.Context, source *mirroring.Catalog, topics []*mirroring.Topic) (lag, error) {
	for _, t := range topics {
		if why := t.Mismatch(source); why != "" {
			return lag{}, fmt.Errorf("cannot promote topic %s: %s", t.Name, why)
		}
	}
	from, to, err := o.snapshots(ctx, source, topics)
	l, total, overtaken := lag{ends: from.end, records: map[string]int64{}}, int64(0), ""
	for i := 0; i < len(topics) && err == nil; i++ {
		name := topics[i].Name
		if topics[i].State() == mirrorapi.Stopping { // an earlier attempt has stopped the mirror
			continue
		}
		if topics[i].State() == mirrorapi.Starting || len(to.end[name]) < len(from.end[name]) {
			l.reason = fmt.Sprintf("the mirror has not started all partitions of topic %s", name)
		}
		for p, end := range to.end[name] {
			l.records[name] += from.end[name][p] - end
			switch {
			case end > from.end[name][p]:
				err = fmt.Errorf("cannot promote topic %s: partition %d has more records than its source, which was truncated", name, p)
			case end < from.start[name][p]:
				overtaken = fmt.Sprintf(", and the source has deleted the next record of %s-%d", name, p)
			case to.stable[name][p] < end:
				l.reason = fmt.Sprintf("partition %s-%d has an open transaction", name, p)
			}
		}
		total += l.records[name]
	}
	if total > 0 {
		l.reason = fmt.Sprintf("the lag is %d offsets%s", total, overtaken)
	}
	if err == nil && l.reason == "" {
		l.doubts, err = o.compareTails(ctx, source, topics, from, to)
	}
	return l, err
}

// compareTails returns an error if a partition ends with another batch than its source does. Equal end
// offsets do not rule that out, because a truncated source may have grown again. It describes the batches
// that it cannot compare.
func (o *Operator) compareTails(ctx context.Context, source *mirroring.Catalog, topics []*mirroring.Topic, from, to snapshot) (doubts []string, err error) {
	var ours, theirs []*mirroring.Call
	for _, t := range topics {
		for p, ref := range t.Partitions {
			if last := to.end[t.Name][p] - 1; t.State() == mirrorapi.Following && last >= max(from.start[t.Name][p], to.start[t.Name][p]) {
				at := mirrorapi.Request{Offset: last}
				ours, theirs = append(ours, &mirroring.Call{Ref: ref, Request: at}), append(theirs, &mirroring.Call{Ref: source.Topic(t.Name).Partitions[p], Request: at})
			}
		}
	}
	for _, side := range []struct {
		cluster *mirroring.Cluster
		calls   []*mirroring.Call
	}{{o.Target, ours}, {o.Source, theirs}} {
		if err := side.cluster.Retry(ctx, side.calls, func(calls []*mirroring.Call) { side.cluster.FetchHeaders(ctx, calls) }); err != nil {
			return nil, fmt.Errorf("read the last batches: %w", err)
		}
	}
	for i, call := range ours {
		match := call.Batch.CompareEnds(theirs[i].Batch, source.Topic(call.Topic).Compacted())
		if match == mirroring.Different {
			return nil, fmt.Errorf("cannot promote topic %s: partition %d has other records than its source at offset %d", call.Topic, call.Partition, call.Offset)
		}
		if match != mirroring.Consistent {
			doubts = append(doubts, match.Doubt(call.Ref, call.Offset))
		}
	}
	return doubts, nil
}

// copySettings copies the configurations, the groups and the ACLs for the last time.
func (o *Operator) copySettings(ctx context.Context, source *mirroring.Catalog, topics []*mirroring.Topic, ends mirroring.Offsets, result *Promotion) error {
	if !o.DryRun {
		for _, err := range o.Target.CopyConfigs(ctx, source, topics) {
			result.Warnings = append(result.Warnings, err.Error())
		}
	}
	c := carrier{Operator: o, source: source, topics: topics, ends: ends, mirror: topics[0].Generation().Mirror}
	err := c.carry(ctx)
	result.Changes, result.Warnings = append(result.Changes, c.changes...), append(result.Warnings, c.warnings...)
	return err
}

// ErrIncomplete reports that topics were promoted although the source may have further records.
var ErrIncomplete = errors.New("the topics are promoted")

// checkComplete returns an error if the source has records beyond ends.
func (o *Operator) checkComplete(ctx context.Context, sources []*mirroring.Topic, ends mirroring.Offsets) error {
	now, err := o.Source.Offsets(ctx, sources, mirroring.HighWatermark())
	if err != nil {
		return fmt.Errorf("%w, but the source's end offsets cannot be confirmed: %w", ErrIncomplete, err)
	}
	for _, t := range sources {
		for p, end := range now[t.Name] {
			if copied, _ := ends.At(t.Name, int32(p)); end > copied {
				return fmt.Errorf("%w, but a producer still writes to the source: the offsets of %s-%d from %d on were not copied", ErrIncomplete, t.Name, p, copied)
			}
		}
	}
	return nil
}

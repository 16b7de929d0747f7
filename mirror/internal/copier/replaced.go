package copier

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/moldau/moldau/internal/client/mirroring"
)

// A compacted source may no longer have the batch at which its mirror topic ends. Compaction explains that only
// if later records have replaced all its values. Otherwise the source has lost records, or has another history.

// scansMax limits how often the search for replacements follows a growing source.
const scansMax = 4

// checkReplaced reports a doubt unless the source has replaced the values of a batch of the mirror topic. It reads
// the source in the background, while copying continues.
func (l *link) checkReplaced(ctx context.Context, a assignment, b mirroring.Batch) {
	var known bool
	l.copier.update(func() {
		known = a.progress.checkedEnd == b.Last+1
		a.progress.checkedEnd = b.Last + 1
	})
	if known {
		return
	}
	l.copier.running.Go(func() {
		l.checking.Lock()
		defer l.checking.Unlock()
		offset, err := l.firstUnreplaced(ctx, a.Task, b)
		if err != nil { // nothing shows that the batch was replaced
			offset = b.Last
		}
		if offset < 0 || ctx.Err() != nil {
			return
		}
		doubt := mirroring.OnlyInTarget.Doubt(a.Target, offset)
		l.copier.update(func() { a.progress.doubt = cmp.Or(a.progress.doubt, doubt) })
	})
}

// firstUnreplaced returns the offset of the first value in a batch of the mirror topic whose key has no record at or
// after that offset in the source, or -1.
func (l *link) firstUnreplaced(ctx context.Context, t Task, b mirroring.Batch) (int64, error) {
	values := map[string]int64{}
	for r, err := range l.Target.Records(ctx, t.Target, b.Base, b.Last+1, true) {
		if err != nil {
			return 0, err
		}
		values[string(r.Key)] = r.Offset
		if r.Key == nil || r.Value == nil { // a cleaner needs no later record to remove it
			delete(values, string(r.Key))
		}
	}
	// The cleaner can remove a replacement during a scan, because of a record after the scan's end.
	for from, scans := b.Base, 0; len(values) > 0 && scans < scansMax; scans++ {
		start, end := &mirroring.Call{Ref: t.Source}, &mirroring.Call{Ref: t.Source}
		listStart := func(calls []*mirroring.Call) { l.Source.List(ctx, calls, mirroring.LogStart()) }
		listEnd := func(calls []*mirroring.Call) { l.Source.List(ctx, calls, mirroring.LastStable()) }
		err := cmp.Or(
			l.Source.Retry(ctx, []*mirroring.Call{start}, listStart),
			l.Source.Retry(ctx, []*mirroring.Call{end}, listEnd),
		)
		if err != nil {
			return 0, err
		}
		maps.DeleteFunc(values, func(_ string, offset int64) bool { return offset < start.End })
		for r, err := range l.Source.Records(ctx, t.Source, max(from, start.End), end.End, true) {
			if err != nil {
				return 0, err
			}
			if offset, found := values[string(r.Key)]; found && r.Offset >= offset {
				delete(values, string(r.Key))
			}
			if len(values) == 0 {
				break
			}
		}
		from = max(from, end.End)
	}
	if len(values) == 0 {
		return -1, nil
	}
	return slices.Min(slices.Collect(maps.Values(values))), nil //det:ok a minimum
}

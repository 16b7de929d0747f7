package registry

import (
	"context"

	"github.com/moldau/moldau/registry/internal/store"
)

// repairConflicts rewrites the valid record as soon as this instance reads a conflicting one,
// without waiting for the next change. Otherwise compaction would keep only the conflicting record.
func (o *leadership) repairConflicts(ctx context.Context) {
	nothing := func() ([]store.Record, error) { return nil, nil }
	for ctx.Err() == nil {
		_, moved := o.journal.reader.Position(0)
		if len(o.journal.store.Contradicted()) == 0 {
			select {
			case <-moved:
			case <-ctx.Done():
			}
			continue
		}
		if _, isLeader, _, _ := o.current(); isLeader {
			if err := o.change(ctx, nothing); err != nil && ctx.Err() == nil {
				o.host.Logger.Warn("cannot yet rewrite a record that a later record conflicts with", "topic", o.journal.topic, "error", err)
			}
		}
		o.host.Clock.Sleep(10*retryBackoff, ctx.Done())
	}
}

// restore rewrites the valid record for each key with a conflict. If the key has no valid version,
// the conflicting record can only be deleted. Without transactions, deleting is safe only while no
// other instance writes, because another instance may store a valid record under the same key.
func (o *leadership) restore(ctx context.Context, deletes bool) error {
	for _, r := range o.journal.store.Contradicted() {
		if r.Value == nil && !deletes {
			continue
		}
		o.host.Logger.Warn("a record conflicts with an earlier record; keeping the earlier one", "topic", o.journal.topic, "key", string(r.Key))
		if err := o.write(ctx, []store.Record{r}); err != nil {
			return err
		}
	}
	return nil
}

package ledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Check pauses the load, waits for the outstanding requests, and compares the cluster with the ledger. Differences are
// returned as Violations, and all later checks repeat them. Any other error means that the cluster did not serve the
// requests in time.
func (l *Ledger) Check() error {
	running := l.running // only this goroutine changes it
	l.Run()
	defer l.Run(running...)
	err := l.compare()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.book.violations) > 0 {
		return errors.Join(maps.Clone(l.book.violations), err)
	}
	return err
}

// AwaitInSync waits until all replicas of all partitions of the cluster are in sync.
func (l *Ledger) AwaitInSync() error {
	return l.retry(func(ctx context.Context, client *kgo.Client) error {
		text, err := node.Whole(ctx, client)
		if err != nil {
			return err
		}
		return wait.Expect(text == "", "not in sync: %s", text)
	})
}

func (l *Ledger) compare() error {
	err := l.await(func() error {
		return wait.Expect(l.outstanding == 0, "%d operations have no response; errors: %v", l.outstanding, l.totals.Errors)
	})
	if err != nil {
		return err
	}
	for _, step := range []func() error{l.compareTopics, l.compareRecords, l.compareCommits} {
		err = step()
		// After a loss, the next step could wait for a transaction that no coordinator knows.
		lost := false
		l.locked(func() { lost = l.book.violations.DataLost() })
		if err != nil || lost {
			return err
		}
	}
	// This limits the size of the disks and the cost of the next check.
	return l.retry(func(ctx context.Context, client *kgo.Client) error { return l.trim(ctx, kadm.NewClient(client)) })
}

// compareTopics retries after a difference, because a broker's metadata can lag behind the controller.
func (l *Ledger) compareTopics() error {
	var wrong []string
	err := l.retry(func(ctx context.Context, client *kgo.Client) error {
		listed, err := kadm.NewClient(client).ListTopics(ctx)
		if err != nil {
			return err
		}
		existing := map[string]bool{}
		for name := range listed {
			existing[name] = true
		}
		l.locked(func() { wrong = l.book.wrongTopics(existing) })
		return wait.Expect(len(wrong) == 0, "the list of topics differs in %v", wrong)
	})
	for _, name := range wrong {
		l.locked(func() { l.book.violations.add(UndoneTopic, "%s", name) })
	}
	return err
}

func (l *Ledger) compareRecords() error {
	starts, logs, err := l.read(kgo.ReadUncommitted(), names(topics()))
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for at := range l.book.partitions {
		l.book.comparePartition(at, starts[at.topic][at.index].Offset, logs[at])
	}
	return nil
}

// compareCommits checks the transactions and the group offsets. A hanging transaction makes the read time out.
func (l *Ledger) compareCommits() error {
	_, logs, err := l.read(kgo.ReadCommitted(), names(transactionalTopics()))
	if err != nil {
		return fmt.Errorf("with read_committed: %w", err)
	}
	visible := map[recordID]bool{}
	for _, log := range logs {
		for _, e := range log {
			visible[e.id] = true
		}
	}
	offsets := map[string]int64{}
	for _, group := range slices.Concat(offsetGroups(), transactionalIDs()) {
		offsets[group], err = l.fetchOffset(group)
		if err != nil {
			return fmt.Errorf("fetch the offset of %s: %w", group, err)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.book.compareTransactions(visible, offsets)
	l.book.compareGroups(offsets)
	return nil
}

func (l *Ledger) fetchOffset(group string) (int64, error) {
	offset := int64(noOffset)
	err := l.retry(func(ctx context.Context, client *kgo.Client) error {
		fetched, err := kadm.NewClient(client).FetchOffsets(kadm.RequireStable(ctx), group)
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		err = errors.Join(err, fetched.Error())
		found, exists := fetched.Lookup(offsetsTopic, 0)
		if err == nil && exists {
			offset = found.At
		}
		return err
	})
	return offset, err
}

// listOffsets returns the log start offsets and the high watermarks. For read_committed, it waits until no transaction
// is open, because the markers of a transaction are written after its acknowledgement.
func (l *Ledger) listOffsets(topics []string, level kgo.IsolationLevel) (starts, ends kadm.ListedOffsets, err error) {
	err = l.retry(func(ctx context.Context, client *kgo.Client) (err error) {
		admin := kadm.NewClient(client)
		starts, err = listed(admin.ListStartOffsets(ctx, topics...))
		if err != nil {
			return err
		}
		ends, err = listed(admin.ListEndOffsets(ctx, topics...))
		if err != nil || level != kgo.ReadCommitted() {
			return err
		}
		stable, err := listed(admin.ListCommittedOffsets(ctx, topics...))
		stable.Each(func(o kadm.ListedOffset) {
			if err == nil && o.Offset != ends[o.Topic][o.Partition].Offset {
				err = fmt.Errorf("%v has an open transaction at offset %d", partitionID{o.Topic, o.Partition}, o.Offset)
			}
		})
		return err
	})
	return starts, ends, err
}

func listed(offsets kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	return offsets, errors.Join(err, offsets.Error())
}

// read returns the log start offsets and the whole logs of the topics.
func (l *Ledger) read(level kgo.IsolationLevel, topics []string) (kadm.ListedOffsets, map[partitionID][]entry, error) {
	starts, ends, err := l.listOffsets(topics, level)
	if err != nil {
		return nil, nil, fmt.Errorf("list the offsets: %w", err)
	}
	unread := map[partitionID]int64{}
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > starts[end.Topic][end.Partition].Offset {
			unread[partitionID{end.Topic, end.Partition}] = end.Offset
		}
	})
	// A transactional log ends with a control record.
	client := l.newClient(kgo.ConsumePartitions(starts.KOffsets()), kgo.KeepControlRecords(), kgo.FetchIsolationLevel(level), kgo.FetchMaxWait(retryPause))
	defer client.Close()
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	logs := map[partitionID][]entry{}
	var lastErr error
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil, nil, fmt.Errorf("read up to %v: %w", unread, errors.Join(ctx.Err(), lastErr))
		}
		fetches.EachError(func(topic string, index int32, err error) {
			lastErr = fmt.Errorf("%v: %w", partitionID{topic, index}, err)
		})
		for r := range fetches.RecordsAll() {
			at := partitionID{r.Topic, r.Partition}
			if !r.Attrs.IsControl() {
				l.locked(func() { l.book.note(r) })
				logs[at] = append(logs[at], entry{r.Offset, idOf(r)})
			}
			if r.Offset+1 >= unread[at] {
				delete(unread, at)
			}
		}
	}
	return starts, logs, nil
}

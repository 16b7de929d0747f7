package ledger

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// bufferedBytesMax and bufferedRecordsMax limit what a producer holds while the cluster is down.
	bufferedBytesMax   = 3 << 20
	bufferedRecordsMax = 3000

	commitPause         = 10 * time.Millisecond
	administrationPause = 200 * time.Millisecond
	// temporaryTopics is the number of topics that Administration keeps before it deletes the oldest.
	temporaryTopics = 2
	// retainedBytes is approximately what a deletion of records leaves of a partition.
	retainedBytes = 4 << 20
)

func offsetGroups() []string     { return []string{"ledger-group-1", "ledger-group-2"} }
func transactionalIDs() []string { return []string{"ledger-transactions-1", "ledger-transactions-2"} }

func (l *Ledger) startActivities() {
	for _, t := range topics() {
		if t.activity != Transactions {
			l.workers.Go(func() { l.produce(t) })
		}
	}
	for _, id := range transactionalIDs() {
		l.workers.Go(func() { l.transact(id) })
	}
	for _, group := range offsetGroups() {
		l.workers.Go(func() { l.commitOffsets(group) })
	}
	l.workers.Go(l.administer)
	if l.options.Follow {
		l.workers.Go(l.follow)
	}
}

func (l *Ledger) nextID() recordID { return recordID(l.lastID.Add(1)) }

func (l *Ledger) produce(t topic) {
	linger := time.Duration(min(t.burst-1, 2)) * time.Millisecond
	client := l.newClient(kgo.ProducerBatchMaxBytes(t.batchBytes), kgo.ProducerLinger(linger),
		kgo.MaxBufferedBytes(bufferedBytesMax), kgo.MaxBufferedRecords(bufferedRecordsMax))
	defer client.Close()
	completed := func(r *kgo.Record, err error) {
		l.count(t.activity, err)
		l.produced(r, err)
		l.locked(func() { l.outstanding-- })
	}
	l.repeat(t.activity, t.pause, func() {
		partition := rand.N(t.partitions)
		l.locked(func() { l.outstanding += t.burst })
		for range t.burst {
			client.Produce(l.ctx, t.record(partition, l.nextID()), completed)
		}
	})
}

// produced notes an acknowledged record. The acknowledgement of an old duplicate has no offset.
func (l *Ledger) produced(r *kgo.Record, err error) {
	if err == nil && r.Offset >= 0 {
		l.locked(func() { l.book.note(r) })
	}
}

func (l *Ledger) commitOffsets(group string) {
	admin := kadm.NewClient(l.newClient())
	defer admin.Close()
	offset := &bounds{noOffset, noOffset}
	l.locked(func() { l.book.groups[group] = offset })
	next := int64(0)
	l.repeat(Offsets, commitPause, func() {
		next++
		l.locked(func() { offset.requested = next })
		var offsets kadm.Offsets
		offsets.AddOffset(offsetsTopic, 0, next, -1)
		err := admin.CommitAllOffsets(l.ctx, group, offsets)
		if err == nil {
			l.locked(func() { offset.acknowledged = next })
		}
		l.count(Offsets, err)
	})
}

func (l *Ledger) administer() {
	admin := kadm.NewClient(l.newClient())
	defer admin.Close()
	round := 0
	name := func(round int) string { return fmt.Sprint("ledger-temporary-", round) }
	l.repeat(Administration, administrationPause, func() {
		round++
		created := l.createTemporary(admin, name(round))
		deleted := l.deleteTemporary(admin, name(round-temporaryTopics))
		l.count(Administration, errors.Join(created, deleted, l.trim(l.ctx, admin)))
	})
}

func (l *Ledger) createTemporary(admin *kadm.Client, name string) error {
	_, err := admin.CreateTopic(l.ctx, 2, l.replicas(), nil, name)
	if err == nil {
		l.locked(func() { l.book.topics[name] = true })
	}
	return err
}

func (l *Ledger) deleteTemporary(admin *kadm.Client, name string) error {
	exists := false
	l.locked(func() {
		exists = l.book.topics[name]
		delete(l.book.topics, name)
	})
	if !exists {
		return nil
	}
	_, err := admin.DeleteTopic(l.ctx, name)
	if err == nil {
		l.locked(func() { l.book.topics[name] = false })
	}
	return err
}

// trim deletes the old records of the large topics. It also deletes at least one record of each of their partitions, so
// that a light load has deletions too.
func (l *Ledger) trim(ctx context.Context, admin *kadm.Client) error {
	var starts kadm.Offsets
	l.locked(func() {
		for at, p := range l.book.partitions {
			if p.topic.trimmed() && p.start.requested < p.end {
				retained := int64(2 * retainedBytes / p.topic.valueBytesMax)
				p.start.requested = max(p.start.requested+1, p.end-retained)
				starts.AddOffset(at.topic, at.index, p.start.requested, -1)
			}
		}
	})
	if len(starts) == 0 {
		return nil
	}
	results, err := admin.DeleteRecords(ctx, starts)
	l.mu.Lock()
	defer l.mu.Unlock()
	results.Each(func(r kadm.DeleteRecordsResponse) {
		if r.Err == nil {
			l.book.partitions[partitionID{r.Topic, r.Partition}].start.acknowledged = starts[r.Topic][r.Partition].At
		}
	})
	return errors.Join(err, results.Error())
}

func (l *Ledger) follow() {
	client := l.newClient(kgo.ConsumeTopics(names(topics())...), kgo.FetchMaxWait(2*retryPause))
	defer client.Close()
	for l.ctx.Err() == nil {
		fetches := client.PollFetches(l.ctx)
		l.locked(func() {
			fetches.EachRecord(l.book.note)
			fetches.EachError(func(_ string, _ int32, err error) {
				loss, truncated := errors.AsType[*kgo.ErrDataLoss](err)
				if truncated {
					l.book.violations.add(ReportedLoss, "the consumer: %v", loss)
				}
			})
		})
	}
}

func names(topics []topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.name)
	}
	return names
}

package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	makerSteady  = "steady"  // receives committed and aborted transactions
	makerRenewed = "renewed" // is recreated during the run
	makerTrimmed = "trimmed" // loses its records during the run
	makerGroup   = "readers"
	// makerPace is the pause between two writes.
	makerPace = 100 * time.Millisecond
	// makerAttempts limits the attempts of a check, which are makerPatience apart.
	makerAttempts = 40
	makerPatience = 3 * time.Second
)

// makerUser writes the source topics and checks the remote topics at the end.
type makerUser struct {
	seeds                       []string
	loseAfter                   int // the number of writes after which the source loses records
	differing, inexact, skipped int64
}

func (u *makerUser) client(on world.Seams, more ...kgo.Opt) *kgo.Client {
	return hosted.Client(on, u.seeds, append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MetadataMinAge(250*time.Millisecond))...)
}

// repeat calls step until it succeeds.
func (u *makerUser) repeat(on world.Seams, step func() error) (err error) {
	for range makerAttempts {
		err = step()
		if err == nil || !on.Clock.Sleep(makerPatience, on.Life.Done()) {
			break
		}
	}
	return err
}

func (u *makerUser) create(on world.Seams, admin *kadm.Client, topic string, partitions int32) error {
	return u.repeat(on, func() error {
		_, err := admin.CreateTopic(on.Life, partitions, 3, map[string]*string{"min.insync.replicas": new("2")}, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
}

func (u *makerUser) run(ctx context.Context, on world.Seams) error {
	client := u.client(on)
	defer client.Close()
	admin := kadm.NewClient(client)
	if err := errors.Join(u.create(on, admin, makerSteady, 2), u.create(on, admin, makerRenewed, 1), u.create(on, admin, makerTrimmed, 1)); err != nil {
		return err
	}
	var writers sync.WaitGroup
	writers.Go(func() { u.transact(ctx, on, admin) })
	writers.Go(func() { // the second topic soon has more records than the first
		if u.count(ctx, on, makerRenewed, 0, u.loseAfter, 1) >= 0 {
			if _, err := admin.DeleteTopic(ctx, makerRenewed); err == nil && u.create(on, admin, makerRenewed, 1) == nil {
				u.count(ctx, on, makerRenewed, 1_000_000, 5, 100)
			}
		}
	})
	writers.Go(func() {
		for next := 0; next >= 0; {
			if next = u.count(ctx, on, makerTrimmed, next, u.loseAfter, 1); next >= 0 { // the last write is deleted immediately
				_, _ = admin.DeleteRecords(ctx, kadm.Offsets{makerTrimmed: {0: {Topic: makerTrimmed, At: -1}}}) // the check holds either way
			}
		}
	})
	writers.Wait()
	<-ctx.Done()
	return u.check(on, admin)
}

// count writes consecutive numbers, and returns the next number, or -1 after a failure.
func (u *makerUser) count(ctx context.Context, on world.Seams, topic string, next, writes, size int) int {
	client := u.client(on)
	defer client.Close()
	for range writes {
		var records []*kgo.Record
		for range size {
			records, next = append(records, &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(next))}), next+1
		}
		if !on.Clock.Sleep(makerPace, ctx.Done()) || client.ProduceSync(ctx, records...).FirstErr() != nil {
			return -1
		}
	}
	return next
}

// transact writes transactions, of which it aborts every fourth, and commits offsets of the group.
func (u *makerUser) transact(ctx context.Context, on world.Seams, admin *kadm.Client) {
	for n := 0; ctx.Err() == nil; {
		client := u.client(on, kgo.TransactionalID("steady-writer"), kgo.TransactionTimeout(10*time.Second), kgo.ProducerBatchMaxBytes(8000), kgo.ProducerBatchCompression(kgo.NoCompression()))
		for err := error(nil); err == nil && on.Clock.Sleep(2*makerPace, ctx.Done()); n++ {
			var records []*kgo.Record
			for i := range 6 {
				records = append(records, &kgo.Record{Topic: makerSteady, Partition: int32(i % 2), Value: fmt.Appendf(nil, "%d %d %*s", n, i, n%3*2000, "")})
			}
			if err = client.BeginTransaction(); err == nil {
				err = client.ProduceSync(on.Life, records...).FirstErr()
				err = errors.Join(err, client.EndTransaction(on.Life, kgo.TransactionEndTry(err == nil && n%4 != 3)))
			}
			if err == nil && n%5 == 0 {
				_ = commitSteady(ctx, admin, records[0].Offset*2/3) // the next commit follows soon
			}
		}
		client.Close()
	}
}

func commitSteady(ctx context.Context, admin *kadm.Client, offset int64) error {
	return admin.CommitAllOffsets(ctx, makerGroup, kadm.Offsets{makerSteady: {0: {Topic: makerSteady, At: offset, LeaderEpoch: -1}}})
}

// read returns the committed records of a partition. It fails while a transaction is open.
func (u *makerUser) read(on world.Seams, admin *kadm.Client, topic string, partition int32) (records []*kgo.Record, err error) {
	ends, err := admin.ListEndOffsets(on.Life, topic)
	end, ok := ends.Lookup(topic, partition)
	if err != nil || !ok || end.Err != nil {
		return nil, errors.Join(fmt.Errorf("%s-%d has no end offset", topic, partition), err, end.Err)
	}
	client := u.client(on, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer client.Close()
	ctx, cancel := timeout.Context(on.Life, on.Clock, makerPatience)
	defer cancel()
	for next := int64(0); next < end.Offset; {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%s-%d is readable only up to offset %d of %d", topic, partition, next, end.Offset)
		}
		for _, r := range client.PollFetches(ctx).Records() {
			if next = r.Offset + 1; !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records, nil
}

func (u *makerUser) check(on world.Seams, admin *kadm.Client) error {
	var source, remote []*kgo.Record
	for _, partition := range []int32{1, 0} {
		err := u.repeat(on, func() (err error) {
			if source, err = u.read(on, admin, makerSteady, partition); err != nil {
				return err
			}
			if remote, err = u.read(on, admin, "A."+makerSteady, partition); err == nil && len(remote) < len(source) {
				err = errors.New("the remote partition is behind")
			}
			return err
		})
		on.Trace(fmt.Sprintf("partition %d: %d records in the source, %d in the target: %v", partition, len(source), len(remote), err))
		if err != nil || !slices.EqualFunc(source, remote, func(a, b *kgo.Record) bool {
			return string(a.Value) == string(b.Value) && a.Timestamp.Equal(b.Timestamp)
		}) {
			u.differing++
		}
	}
	for _, topic := range []string{makerRenewed, makerTrimmed} {
		err := u.repeat(on, func() error {
			records, err := u.read(on, admin, "A."+topic, 0)
			for i := 1; i < len(records); i++ {
				previous, _ := strconv.Atoi(string(records[i-1].Value)) // an invalid value fails the comparison
				if string(records[i].Value) != strconv.Itoa(previous+1) {
					on.Trace(fmt.Sprintf("A.%s: %s follows %d", topic, records[i].Value, previous))
					u.skipped++
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	if u.differing > 0 || len(source) == 0 {
		return nil
	}
	return u.checkCheckpoints(on, admin, source, remote)
}

// checkCheckpoints requires that no checkpoint skips a record. A checkpoint may repeat records while the
// copy is behind the group, so only a final checkpoint must be exact.
func (u *makerUser) checkCheckpoints(on world.Seams, admin *kadm.Client, source, remote []*kgo.Record) error {
	index := func(records []*kgo.Record, offset int64) int {
		return sort.Search(len(records), func(i int) bool { return records[i].Offset >= offset })
	}
	final := source[len(source)*3/4].Offset
	return u.repeat(on, func() error {
		if err := commitSteady(on.Life, admin, final); err != nil {
			return err
		}
		checkpoints, err := u.read(on, admin, "A.checkpoints.internal", 0)
		u.inexact = 0
		for i, r := range checkpoints {
			value := kbin.Reader{Src: r.Value}
			_, upstream, downstream := value.Int16(), value.Int64(), value.Int64()
			last := i == len(checkpoints)-1 && upstream == final
			if ahead := index(remote, downstream) - index(source, upstream); ahead > 0 || last && ahead < 0 {
				on.Trace(fmt.Sprintf("offset %d became %d, which is %d records ahead", upstream, downstream, ahead))
				u.inexact++
			}
			if last && u.inexact == 0 {
				return nil
			}
		}
		return errors.Join(errors.New("the final checkpoint is missing, or a checkpoint is wrong"), err)
	})
}

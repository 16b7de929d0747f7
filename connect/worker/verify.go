package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/timeout"
)

const (
	// verifyPause is the time without a call of Verify after which a write needs one first. A driver
	// can reconnect to a restored server without an error.
	verifyPause = 50 * time.Millisecond
	// verifyTimeout limits a call of Verify on which no write depends.
	verifyTimeout = 10 * time.Second
)

// verification is the state of the calls of sdk.Verifier. It is guarded by sinkRun.sinkMu.
type verification struct {
	valid clock.Mono // until when a write needs no call
	// After a permanent error, the calls pause until resume. The pause grows with each error.
	pause    time.Duration
	resume   clock.Mono
	warned   bool
	tooLarge bool  // the brokers reject the receipts
	loss     error // a fatal loss
}

// receiptLocked returns the receipt of a partition. A new receipt is due. The caller holds mu.
func (s *sinkRun) receiptLocked(tp sdk.TopicPartition, now clock.Mono) *receipt {
	if s.receipts[tp] == nil {
		s.receipts[tp] = &receipt{renewed: now, due: now}
	}
	return s.receipts[tp]
}

// resumeReceiptLocked adopts the metadata of a committed offset. The caller holds mu.
func (s *sinkRun) resumeReceiptLocked(tp sdk.TopicPartition, metadata *string, now clock.Mono) {
	r := s.receiptLocked(tp, now)
	r.committed = parseReceipt(metadata)
	r.storedReceipt = r.committed
	s.reportLoss(tp, r.storedReceipt)
}

// closeReceipts discards the receipts of partitions. Their next owner reports their losses.
func (s *sinkRun) closeReceipts(gone map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp := range s.receipts { //det:ok the entries are independent
		if slices.Contains(gone[tp.Topic], tp.Partition) {
			delete(s.receipts, tp)
			s.reportLoss(tp, storedReceipt{})
		}
	}
}

func (s *sinkRun) reportLoss(tp sdk.TopicPartition, r storedReceipt) {
	s.observer.SetProblem(fmt.Sprintf("lost %s-%d", tp.Topic, tp.Partition), r.problem(tp))
}

// markWritten records that the sink has accepted records.
func (s *sinkRun) markWritten(records []sdk.Record) {
	now := s.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range records {
		if i == 0 || records[i].From != records[i-1].From {
			s.receiptLocked(records[i].From, now).written = true
		}
	}
}

// markFlushed records which partitions a sink that buffers has written. confirmed is the result of Flush.
func (s *sinkRun) markFlushed(confirmed map[sdk.TopicPartition]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, r := range s.receipts { //det:ok the entries are independent
		r.written = r.written || confirmed[tp] > s.done[tp]
	}
}

// currentReceipts returns the argument of Verify, and whether any receipt is written or due.
func (s *sinkRun) currentReceipts(allDue bool) (receipts []sdk.Receipt, pending bool) {
	now := s.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, r := range s.receipts { //det:ok sorted below
		due := r.Text != "" && (allDue || now >= r.due)
		receipts = append(receipts, sdk.Receipt{From: tp, Text: r.Text, Written: r.written, Due: due})
		pending = pending || due || r.written
	}
	slices.SortFunc(receipts, func(a, b sdk.Receipt) int {
		return cmp.Or(cmp.Compare(a.From.Topic, b.From.Topic), cmp.Compare(a.From.Partition, b.From.Partition))
	})
	return receipts, pending
}

func (s *sinkRun) verificationSuspended() bool { return s.Clock.Mono() < s.verified.resume }

// verifyBeforeWrite implements sdk.Task.Verify. The worker's call of the sink holds sinkMu.
func (s *sinkRun) verifyBeforeWrite(ctx context.Context, all bool) error {
	s.verifyMu.Lock()
	defer s.verifyMu.Unlock()
	receipts, pending := s.currentReceipts(all)
	if !all && (!pending && s.Clock.Mono() < s.verified.valid || s.verificationSuspended()) {
		return s.verified.loss
	}
	return s.verify(ctx, receipts)
}

// verifyPending renews the written receipts and checks the due receipts. It returns only a fatal loss,
// because an unreachable destination does not invalidate the completed writes. The caller holds sinkMu.
func (s *sinkRun) verifyPending(ctx context.Context) error {
	receipts, pending := s.currentReceipts(false)
	limit := verifyTimeout
	if s.finishing.Load() { // the commit must have time to complete
		limit, pending = s.StopTime/4, slices.ContainsFunc(receipts, func(r sdk.Receipt) bool { return r.Written })
	}
	if !pending || s.verificationSuspended() {
		return s.verified.loss
	}
	limited, cancel := timeout.Context(ctx, s.Clock, limit)
	defer cancel()
	err := s.verify(limited, receipts)
	if err != nil {
		s.log.Debug("cannot verify the destination", "error", s.hide(err.Error()))
	}
	return s.verified.loss
}

// verify calls the sink's Verifier, if it has one. It commits a loss before a write can hide the evidence.
func (s *sinkRun) verify(ctx context.Context, receipts []sdk.Receipt) error {
	to, ok := s.to.(sdk.Verifier)
	if !ok || s.verified.loss != nil {
		return s.verified.loss
	}
	s.verified.valid = 0
	err := to.Verify(ctx, receipts)
	if err != nil && (sdk.IsRetriable(err) || ctx.Err() != nil) {
		return err
	}
	if err != nil && !s.verified.warned {
		s.verified.warned = true
		s.log.Warn("cannot verify the destination, so a restore from an older copy may go unnoticed", "error", s.hide(err.Error()))
	}
	now := s.Clock.Mono()
	s.verified.valid = now.Add(verifyPause)
	if err != nil {
		s.verified.pause = retry.Between(verifyIntervalMin, verifyIntervalMax).Next(s.verified.pause)
		s.verified.resume = now.Add(s.verified.pause)
	} else if slices.ContainsFunc(receipts, func(r sdk.Receipt) bool { return r.Written || r.Due }) {
		s.verified.pause = 0
	}
	lost := s.applyReceipts(receipts)
	if s.verified.loss != nil {
		s.flushErr = s.verified.loss // the committed receipt remains, so each restart finds the loss again
		return s.verified.loss
	}
	return s.commit(ctx, lost)
}

// applyReceipts records the result of Verify. It returns the committed offsets of the partitions with a loss.
func (s *sinkRun) applyReceipts(results []sdk.Receipt) map[sdk.TopicPartition]int64 {
	now, lost := s.Clock.Mono(), map[sdk.TopicPartition]int64{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, result := range results {
		tp, r := result.From, s.receipts[result.From]
		if r == nil { // the task has lost the partition
			continue
		}
		committed := s.committedLocked(tp)
		result.Loss = shorten(s.hide(result.Loss))
		r.update(result, max(committed, s.offered[tp]), now)
		switch {
		case result.Loss == "":
		case result.Fatal:
			s.verified.loss = errors.Join(s.verified.loss, errors.New(r.problem(tp)))
		default:
			s.reportLoss(tp, r.storedReceipt)
			if committed > 0 { // otherwise a restart delivers all records again
				lost[tp] = committed
			}
		}
	}
	return lost
}

// committedLocked returns the committed offset of a partition, or 0. The caller holds mu.
func (s *sinkRun) committedLocked(tp sdk.TopicPartition) int64 {
	return cmp.Or(s.done[tp], s.resumed[tp])
}

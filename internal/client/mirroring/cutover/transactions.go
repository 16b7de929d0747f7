package cutover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/mirroring"
)

// Transaction is a producer's transaction whose records had arrived without its marker.
type Transaction struct {
	ProducerID int64 `json:"producerId"`
	// Open lists the partitions in which the transaction is aborted.
	Open []OpenPart `json:"partitions"`
	// EndedIn lists the partitions in which the producer has progressed further. If the source committed
	// the transaction, its records are visible there.
	EndedIn []string `json:"endedIn"`
}

// OpenPart is the part of a transaction in one partition. Its records are among the offsets [From, To).
type OpenPart struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

// openTransactions returns the open transactions of topics, sorted by producer.
func (o *Operator) openTransactions(ctx context.Context, topics []*mirroring.Topic, ends mirroring.Offsets) ([]Transaction, error) {
	var calls []*mirroring.Call
	for _, t := range topics {
		calls = append(calls, t.Calls(0)...)
	}
	states := map[int64][]kadm.DescribedProducer{}
	err := o.Target.Retry(ctx, calls, func(calls []*mirroring.Call) {
		var set kadm.TopicsSet
		for _, call := range calls {
			set.Add(call.Topic, call.Partition)
		}
		described, err := o.Target.Admin().DescribeProducers(ctx, set)
		for _, call := range calls {
			p, found := described[call.Topic].Partitions[call.Partition]
			if call.Err = p.Err; !found {
				call.Err = fmt.Errorf("no producer state: %w", cmp.Or(err, mirroring.ErrIncomplete))
			}
			for _, state := range p.ActiveProducers.Sorted() {
				states[state.ProducerID] = append(states[state.ProducerID], state)
			}
		}
	})
	list := []Transaction{}
	for _, id := range slices.Sorted(maps.Keys(states)) {
		if t := transactionOf(states[id], ends); len(t.Open) > 0 {
			list = append(list, t)
		}
	}
	return list, err
}

// transactionOf derives the open transaction from a producer's states in several partitions. A partition
// is ahead if it has a later producer epoch, or a marker that is not older than the open records.
func transactionOf(states []kadm.DescribedProducer, ends mirroring.Offsets) Transaction {
	t := Transaction{ProducerID: states[0].ProducerID, EndedIn: []string{}}
	var oldest *kadm.DescribedProducer
	for i := range states {
		if s := &states[i]; s.CurrentTxnStartOffset >= 0 {
			end, _ := ends.At(s.Topic, s.Partition)
			t.Open = append(t.Open, OpenPart{s.Topic, s.Partition, s.CurrentTxnStartOffset, end})
			if oldest == nil || cmp.Or(cmp.Compare(s.ProducerEpoch, oldest.ProducerEpoch), cmp.Compare(s.LastTimestamp, oldest.LastTimestamp)) < 0 {
				oldest = s
			}
		}
	}
	for _, s := range states {
		if oldest == nil || s.ProducerEpoch < oldest.ProducerEpoch {
			continue
		}
		if s.ProducerEpoch > oldest.ProducerEpoch || s.CurrentTxnStartOffset < 0 && s.LastSequence >= 0 && s.LastTimestamp >= oldest.LastTimestamp {
			t.EndedIn = append(t.EndedIn, fmt.Sprintf("%s-%d", s.Topic, s.Partition))
		}
	}
	return t
}

package halfbroken

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startTransactions starts a probe whose records complete with the commit of their transaction. Each transaction has
// all records that are due. After an error, a new client repeats it, as a restarted application would.
func (s *site) startTransactions() *probe {
	p := newProbe("transactions")
	due := make(chan *kgo.Record, siteTimeout/probeInterval*probePartitions)
	ctx := s.t.Context()
	options := s.clientOptions(kgo.TransactionalID(p.name))
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	running.Go(func() {
		var records []*kgo.Record
		for ctx.Err() == nil {
			client, err := kgo.NewClient(options...)
			if err != nil {
				p.complete("", err)
				return
			}
			records = p.commitAll(ctx, client, records, due)
			client.Close()
		}
	})
	return s.start(p, func(partition int32, value string) { due <- s.record(partition, value) })
}

// commitAll commits records, and then those that become due, until an error occurs. It returns the rest.
func (p *probe) commitAll(
	ctx context.Context, client *kgo.Client, records []*kgo.Record, due <-chan *kgo.Record,
) []*kgo.Record {
	for {
		for len(records) == 0 || len(due) > 0 {
			select {
			case r := <-due:
				records = append(records, r)
			case <-ctx.Done():
				return nil
			}
		}
		err := client.BeginTransaction()
		if err == nil {
			err = client.ProduceSync(ctx, records...).FirstErr()
		}
		if err == nil {
			err = client.EndTransaction(ctx, kgo.TryCommit)
		}
		if err != nil {
			return records
		}
		for _, r := range records {
			p.complete(string(r.Value), nil)
		}
		records = nil
	}
}

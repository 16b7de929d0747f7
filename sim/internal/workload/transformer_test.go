package workload_test

import (
	"testing"
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/workload"
)

// TestTransform runs transactional group members, including older clients. They fence each other,
// die and stall during transactions, and the node restarts.
func TestTransform(t *testing.T) {
	inBubble(t, 3, func(b *harness) {
		b.start()
		out := keeps("out", 2)
		out.Transactional = true
		topics := b.topics(keeps("in", 2), out)
		feed := producer(topics[:1])
		feed.Every = 200 * time.Millisecond
		b.run("feed", feed)
		for i, name := range []string{"t1", "t2", "t3"} {
			b.run(name, workload.Transformer{
				Member: member("g", topics[:1]), Outputs: topics[1:], Quits: 50,
				Transactions: workload.Transactions{
					IDs: []string{"x", "y"}, Expires: 3 * time.Second, ValueBytes: 50, Aborts: 200, Naps: 10, Lapses: 10, Renews: 100 * i, Shared: i == 2,
				},
			})
		}
		look := consumer(topics[1:])
		look.Committed = true
		b.run("look", look)
		b.sleep(15 * time.Second)
		b.shut()
		b.sleep(time.Second)
		b.start()
		b.sleep(5 * time.Second)
		b.pass(map[history.Kind]int{history.KindEndTxn: 20, history.KindCommitOffset: 20, history.KindInitProducerID: 3})
	})
}

package kafkajvm

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
)

// Apache Kafka's decoder reads the transaction coordinator's records. They include the record of a
// producer that continued after an error, which has a Moldau-specific field.
func TestKafkaDecodesTransactionStates(t *testing.T) {
	jars := Tools(t)
	n := node.Start(t, node.Options{Data: filepath.Join(t.TempDir(), "data"), Flags: []string{"--set", "transaction.state.log.num.partitions=1"}})
	c, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = kmsg.StringPtr("shop"), 60_000
	for range 2 {
		resp, err := req.RequestWith(t.Context(), c)
		if err != nil || resp.ErrorCode != 0 {
			t.Fatalf("%+v, %v", resp, err)
		}
		req.ProducerID, req.ProducerEpoch = resp.ProducerID, resp.ProducerEpoch
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	logs, err := filepath.Glob(filepath.Join(n.Data, "__transaction_state-0", "*.log"))
	if err != nil || len(logs) != 1 {
		t.Fatalf("%v, %v", logs, err)
	}
	out := jars.DumpLogSegments(t, "--transaction-log-decoder", "--files", logs[0])
	for _, want := range []string{`"transactionalId":"shop"`, `"producerEpoch":0`, `"producerEpoch":1`} {
		if !strings.Contains(out, want) {
			t.Errorf("no %s in\n%s", want, out)
		}
	}
}

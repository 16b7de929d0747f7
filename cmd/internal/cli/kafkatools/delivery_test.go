package kafkatools

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newFaultyCluster returns a cluster whose behavior the test can change.
func newFaultyCluster(t *testing.T, opts ...kfake.Opt) (dataCluster, *kfake.Cluster) {
	t.Parallel()
	fake, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	return dataCluster{t, fake.ListenAddrs()[0]}, fake
}

func TestDeliveryOfEmptyInput(t *testing.T) {
	newDataCluster(t).expect(produceT, "", 0, "")
}

func TestDeliveryRespectsBatchSize(t *testing.T) {
	d, _ := newFaultyCluster(t, kfake.BrokerConfigs(map[string]string{"message.max.bytes": "30000"}))
	small := strings.Repeat(strings.Repeat("s", 100)+"\n", 400)
	large, tooLarge := strings.Repeat("l", 20_000)+"\n", strings.Repeat("x", 40_000)+"\n"
	d.expect(produceT, small+large+tooLarge+large+"last\n", 0, "ERROR .* value: 40000 bytes .*RecordTooLargeException.*\n")
	var out strings.Builder
	if d.run(consumeT+"--partition 0 --max-messages 403 --timeout-ms 20000", "", &out); out.String() != small+large+large+"last\n" {
		t.Errorf("got %d lines, want 403 in the order of the input", strings.Count(out.String(), "\n"))
	}
}

func TestDeliveryOutlastsAnOutage(t *testing.T) {
	d, fake := newFaultyCluster(t)
	fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: 5})
	d.expect(produceT+"--sync --retry-backoff-ms 1", "a\n", 0, "(WARN .*NOT_ENOUGH_REPLICAS; retrying\n)+")
}

func TestDeliveryWarnsAboutClosedConnections(t *testing.T) {
	d, fake := newFaultyCluster(t)
	var requests atomic.Int32
	fake.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if requests.Add(1) > 4 {
			return nil, nil, false
		}
		return nil, kerr.IllegalSaslState, true // closes the connection
	})
	d.expect(produceT+"--sync", "a\n", 0, "(WARN .*security.protocol.*\n)+")
}

func TestDeliveryWithSeveralRegistries(t *testing.T) {
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"schema": "\"string\""}`))
	}))
	defer registry.Close()
	newDataCluster(t).expect("kafka-avro-console-producer --topic t --property value.schema.id=1 --property schema.registry.url=http://127.0.0.1:1,"+registry.URL, `"a"`, 0, "")
}

// writerFunc calls a function for each write.
type writerFunc func(text string)

func (f writerFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

func TestDeliveryContinuesAfterAFailedHeartbeat(t *testing.T) {
	d, fake := newFaultyCluster(t)
	d.expect(produceT, "a\n", 0, "")
	var out string
	var producing sync.WaitGroup
	d.run(consumeT+"--max-messages 2 --command-property heartbeat.interval.ms=10", "", writerFunc(func(text string) {
		if out += text; out != "a\n" {
			return
		}
		rejoined := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Observe: true})
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.IllegalGeneration, Count: 1})
		producing.Go(func() {
			if rejoined.Wait(t.Context(), 1) == nil {
				d.expect(produceT, "b\n", 0, "")
			}
		})
	}))
	if out != "a\nb\n" {
		t.Errorf("got %q, want each record once", out)
	}
	producing.Wait()
}

package kubernetes

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// produce sends uncompressed records with a new client, and returns the first error.
func (r *Namespace) produce(options []kgo.Opt, topic string, values ...string) error {
	client, err := kgo.NewClient(slices.Concat(options, []kgo.Opt{kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression())})...)
	must(r.t, err)
	defer client.Close()
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, kgo.StringRecord(value))
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), deliveryTimeout)
	defer cancel()
	return client.ProduceSync(ctx, records...).FirstErr()
}

// checkValidation checks that the brokers know schema 1, an Avro string, which the caller has registered for the topic checked.
func (r *chartRelease) checkValidation(client []kgo.Opt) {
	r.moldau("topic create checked -c confluent.value.schema.validation=true", "")
	must(r.t, r.produce(client, "checked", "\x00\x00\x00\x00\x01\x06tea"))
	if err := r.produce(client, "checked", "\x00\x00\x00\x00\x63\x06tea"); !errors.Is(err, kerr.InvalidRecord) {
		r.t.Errorf("a record with an unknown schema: got %v", err)
	}
}

// checkLag lets node 1 fall behind without a restart, and checks that no other node may stop until it has caught up.
func (r *chartRelease) checkLag(client []kgo.Opt) {
	t, before := r.t, r.pods("moldau-1")
	r.moldau("topic create lag --partitions 1 --replicas 3 -c follower.replication.throttled.replicas=*", "")
	r.moldau("config alter broker 1 -c follower.replication.throttled.rate=20000", "")
	r.signal("moldau-1", "SIGSTOP")
	r.Await("pod/moldau-1", "{.status.containerStatuses[0].ready}", "false")
	must(t, r.produce(client, "lag", slices.Repeat([]string{strings.Repeat("x", 100_000)}, 300)...))
	r.signal("moldau-1", "SIGCONT")

	probe := r.Get("pod/moldau-1", "http://{.status.podIP}:9644{.spec.containers[0].readinessProbe.httpGet.path}")
	chartRequest(t, r.HTTP(nil), "GET", probe, "", "503 1 replicas are catching up")
	r.Await("poddisruptionbudget/moldau", "{.status.disruptionsAllowed}", "0")
	r.expectNoEviction("moldau-2")
	r.rejects("podAnnotations.restart=now", chartNotReady)
	others := r.pods("moldau-0", "moldau-2")
	r.Kubectl("rollout", "restart", "statefulset/moldau")
	r.awaitFirstDeletion()
	r.expectUntouched(others, "moldau-0", "moldau-2")
	r.Kubectl("rollout", "undo", "statefulset/moldau")

	r.moldau("config alter broker 1 -d follower.replication.throttled.rate", "") // through the bootstrap service
	Eventually(t, "an allowed eviction", func() error { return r.evict("moldau-2") })
	r.moldau("topic delete lag", "")
	if after := r.pods("moldau-1"); after != before {
		t.Errorf("the node restarted: got %s, want %s", after, before)
	}
}

package broker_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// A client that exceeds its produce, fetch or request quota receives a throttle time. Other clients
// do not.
func TestClientsAreThrottled(t *testing.T) {
	n := loginNode(t)
	as := func(user string) *client {
		c := n.client()
		if code := c.logIn(sasl.NewPlainClient(user, user+"-secret"), sasl.Plain); code != kafka.ErrNone {
			t.Fatalf("%s: %s", user, code)
		}
		return c
	}
	admin := as("admin")
	id := admin.createTopic("t", 1)
	raw := records(t, batch.CodecNone, strings.Repeat("v", 10_000))
	if p := admin.produce("t", 0, -1, raw); p.ErrorCode != 0 {
		t.Fatalf("%+v", p)
	}
	user := "alice"
	quota := func(key string, value float64, remove bool) {
		req := quotaRequest(key, value, kmsg.AlterClientQuotasRequestEntryEntity{Type: "user", Name: &user})
		req.Entries[0].Ops[0].Remove = remove
		if e := admin.roundTrip(req).(*kmsg.AlterClientQuotasResponse).Entries[0]; e.ErrorCode != 0 {
			t.Fatalf("%s: %+v", key, e)
		}
	}
	produce := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}}
	fetch := &kmsg.FetchRequest{Version: 13, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{
		TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, LogStartOffset: -1, PartitionMaxBytes: 1 << 20}},
	}}}
	for _, c := range []struct {
		key   string
		value float64
		req   kmsg.Request
	}{
		{"producer_byte_rate", 1, produce}, {"consumer_byte_rate", 1, fetch},
		// Each quota value has its own account.
		{"request_percentage", 1e-6, &kmsg.MetadataRequest{Version: 12}}, {"request_percentage", 2e-6, produce}, {"request_percentage", 3e-6, fetch},
	} {
		for _, who := range []string{"alice", "admin"} {
			client := as(who)
			quota(c.key, c.value, false)
			wait, _ := client.roundTrip(c.req).(kmsg.ThrottleResponse).Throttle()
			quota(c.key, c.value, true)
			if wait > 0 != (who == "alice") {
				t.Errorf("%s, %s, %T: throttled for %d ms", c.key, who, c.req, wait)
			}
		}
	}
}

// A fetch returns at most one second's worth of the quota, but always at least one batch.
func TestFetchKeepsToQuota(t *testing.T) {
	n := loginNode(t)
	admin := n.client()
	if code := admin.logIn(sasl.NewPlainClient("admin", "admin-secret"), sasl.Plain); code != kafka.ErrNone {
		t.Fatal(code)
	}
	const partitions = 4
	admin.createTopic("t", partitions)
	raw := records(t, batch.CodecNone, strings.Repeat("v", 10_000))
	req := &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, MinBytes: 100_000, MaxWaitMillis: 10_000, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{Topic: "t"}}}
	for p := range int32(partitions) {
		for range 5 {
			if r := admin.produce("t", p, -1, raw); r.ErrorCode != 0 {
				t.Fatalf("%+v", r)
			}
		}
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, LogStartOffset: -1, PartitionMaxBytes: 1 << 20})
	}
	alice := "alice"
	for quota, batches := range map[float64]int{1: 1, 75_000: 7} {
		if e := admin.roundTrip(quotaRequest("consumer_byte_rate", quota, kmsg.AlterClientQuotasRequestEntryEntity{Type: "user", Name: &alice})).(*kmsg.AlterClientQuotasResponse).Entries[0]; e.ErrorCode != 0 {
			t.Fatalf("%+v", e)
		}
		c := n.client()
		if code := c.logIn(sasl.NewPlainClient("alice", "alice-secret"), sasl.Plain); code != kafka.ErrNone {
			t.Fatal(code)
		}
		got := 0
		for _, p := range c.roundTrip(req).(*kmsg.FetchResponse).Topics[0].Partitions {
			got += len(p.RecordBatches)
		}
		if got != batches*len(raw) {
			t.Errorf("by a quota of %.0f a fetch brings %d bytes, not %d batches of %d", quota, got, batches, len(raw))
		}
	}
}

// A consumer over its quota never receives a throttle time longer than its request timeout, and
// gets no records by reconnecting. Changing another client's quota keeps its debt, and changing its
// own quota clears it.
func TestConsumerInDebt(t *testing.T) {
	n := startNode(t, memfs.New())
	defer n.stop()
	admin := n.client()
	admin.createTopic("t", 1)
	raw := records(t, batch.CodecNone, strings.Repeat("v", 10_000))
	if r := admin.produce("t", 0, -1, raw); r.ErrorCode != 0 {
		t.Fatalf("%+v", r)
	}
	for _, step := range []struct {
		user    string
		quota   float64
		batches int
	}{{"ANONYMOUS", 1, 1}, {"ANONYMOUS", 1, 0}, {"bob", 5, 0}, {"ANONYMOUS", 2, 1}} {
		admin.roundTrip(quotaRequest("consumer_byte_rate", step.quota, kmsg.AlterClientQuotasRequestEntryEntity{Type: "user", Name: &step.user}))
		resp := n.client().roundTrip(&kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{
			Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1, LogStartOffset: -1, PartitionMaxBytes: 1 << 20}},
		}}}).(*kmsg.FetchResponse)
		p := resp.Topics[0].Partitions[0]
		if len(p.RecordBatches) != step.batches*len(raw) || p.ErrorCode != 0 || p.HighWatermark != 1 || resp.ThrottleMillis != 5000 {
			t.Errorf("%+v: %d bytes, code %d, high watermark %d, a pause of %d ms", step, len(p.RecordBatches), p.ErrorCode, p.HighWatermark, resp.ThrottleMillis)
		}
	}
}

// A default quota does not throttle transaction requests between brokers.
func TestTransactionsBetweenBrokersAreFree(t *testing.T) {
	n := startNode(t, memfs.New())
	defer n.stop()
	n.client().roundTrip(quotaRequest("request_percentage", 1e-9, kmsg.AlterClientQuotasRequestEntryEntity{Type: "user"}))
	for version, pays := range map[int16]bool{3: true, 4: false} {
		if resp := n.client().roundTrip(&kmsg.AddPartitionsToTxnRequest{Version: version}).(*kmsg.AddPartitionsToTxnResponse); resp.ThrottleMillis > 0 != pays {
			t.Errorf("version %d: a pause of %d ms", version, resp.ThrottleMillis)
		}
	}
}

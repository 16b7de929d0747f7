package main

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/client/admin"
)

// openTxn returns a producer with the transactional ID shop and an open transaction that has one
// record in t.
func openTxn(t *testing.T, broker string) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	err = cl.BeginTransaction()
	if err == nil {
		err = cl.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr()
	}
	if err != nil {
		cl.Close()
		t.Fatal(err)
	}
	return cl
}

// A transaction that its coordinator knows cannot be aborted by offset, because that would break
// atomicity. Aborting it by ID aborts all of it, and its producer can no longer commit.
func TestTxnAbort(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	moldau := func(args ...string) string { return invoke(nil, "", append(args, "-b", n.kafka)...) }
	if got := moldau("topic", "create", "t"); !strings.HasPrefix(got, "created") {
		t.Fatal(got)
	}
	cl := openTxn(t, n.kafka)
	defer cl.Close()
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"txn", "find-hanging", "--older", "0s", "t"}, "TOPIC"},
		{[]string{"txn", "find-hanging", "misspelled"}, "exit 1"},
		{[]string{"txn", "list", "--state", "nonsense"}, `invalid value "nonsense" for --state`},
		{[]string{"txn", "list", "--state", "ongoing"}, "shop"},
		{[]string{"txn", "abort", "--topic", "t", "--partition", "0", "--start-offset", "0"}, "abort an open transaction by its transactional ID"},
		{[]string{"txn", "describe", "shop"}, "Ongoing"},
		{[]string{"txn", "abort", "shop"}, "Fenced the producer of shop."},
		{[]string{"txn", "abort", "shop"}, "has no open transaction"},
	} {
		if got := moldau(c.args...); !strings.Contains(got, c.want) {
			t.Errorf("%v: %s", c.args, got)
		}
	}
	if err := cl.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the aborted transaction was committed")
	}
	client := admin.NewClient(cl, time.Minute)
	leaders, err := client.TransactionCoordinators(t.Context())
	if err == nil {
		err = client.CheckCoordinators(t.Context(), leaders)
	}
	if err != nil || len(leaders) == 0 {
		t.Errorf("a healthy node coordinates %d partitions: %v", len(leaders), err)
	}
}

// While markers are being written, the coordinator returns CONCURRENT_TRANSACTIONS and the producer
// is not fenced yet. The command retries until it is.
func TestTxnAbortFences(t *testing.T) {
	fake := fakeCluster(t, 1)
	cl := openTxn(t, fake.ListenAddrs()[0])
	defer cl.Close()
	fake.ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) { // once
		resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
		resp.ErrorCode = kerr.ConcurrentTransactions.Code
		return resp, nil, true
	})
	if got := invoke(nil, "", "txn", "abort", "shop", "-b", fake.ListenAddrs()[0]); got != "Fenced the producer of shop. Its transaction is aborted, unless the producer committed it just before.\n" {
		t.Error(got)
	}
	if err := cl.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the producer was not fenced")
	}
}

// A transaction that no broker lists may belong to an offline coordinator. Aborting it in one
// partition would break atomicity.
func TestHangingRequiresAllCoordinators(t *testing.T) {
	for name, c := range map[string]struct {
		leaders []int32 // of the partitions of __transaction_state
		moves   int32   // added to the leader epochs in each response
		code    int16   // the error code that the coordinators return
		want    string
	}{
		"all respond":    {leaders: []int32{0, 0}, code: kerr.TransactionalIDNotFound.Code, want: "Aborted the transaction at offset 0 of t-0."},
		"one is down":    {leaders: []int32{0, -1}, code: kerr.TransactionalIDNotFound.Code, want: "partition 1 of __transaction_state has no leader"},
		"one is damaged": {leaders: []int32{0, 0}, code: kerr.NotCoordinator.Code, want: "broker 0 returned NOT_COORDINATOR"},
		"one moves":      {leaders: []int32{0, 0}, moves: 1, code: kerr.TransactionalIDNotFound.Code, want: "have just changed"},
	} {
		t.Run(name, func(t *testing.T) {
			fake := fakeCluster(t, 1)
			address := fake.ListenAddrs()[0]
			cl := openTxn(t, address)
			defer cl.Close()
			respond := func(key kmsg.Key, fill func(kmsg.Request, kmsg.Response) bool) {
				fake.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
					fake.KeepControl()
					resp := req.ResponseKind()
					return resp, nil, fill(req, resp)
				})
			}
			respond(kmsg.ListTransactions, func(kmsg.Request, kmsg.Response) bool { return true }) // none
			respond(kmsg.DescribeTransactions, func(req kmsg.Request, resp kmsg.Response) bool {
				for _, id := range req.(*kmsg.DescribeTransactionsRequest).TransactionalIDs {
					state := kmsg.NewDescribeTransactionsResponseTransactionState()
					state.TransactionalID, state.ErrorCode = id, c.code
					resp.(*kmsg.DescribeTransactionsResponse).TransactionStates = append(resp.(*kmsg.DescribeTransactionsResponse).TransactionStates, state)
				}
				return true
			})
			epoch := int32(0)
			respond(kmsg.Metadata, func(req kmsg.Request, resp kmsg.Response) bool {
				requested := req.(*kmsg.MetadataRequest).Topics
				if len(requested) != 1 || requested[0].Topic == nil || *requested[0].Topic != kafka.TransactionsTopicName {
					return false
				}
				epoch += c.moves
				r, topic, broker := resp.(*kmsg.MetadataResponse), kmsg.NewMetadataResponseTopic(), kmsg.NewMetadataResponseBroker()
				host, port, _ := net.SplitHostPort(address)
				n, _ := strconv.Atoi(port)
				broker.Host, broker.Port = host, int32(n)
				topic.Topic = requested[0].Topic
				for i, leader := range c.leaders {
					p := kmsg.NewMetadataResponseTopicPartition()
					p.Partition, p.Leader, p.LeaderEpoch = int32(i), leader, epoch
					topic.Partitions = append(topic.Partitions, p)
				}
				r.Brokers, r.Topics = append(r.Brokers, broker), append(r.Topics, topic)
				return true
			})
			got := invoke(nil, "", "txn", "abort", "--topic", "t", "--partition", "0", "--start-offset", "0", "-b", address)
			if !strings.Contains(got, c.want) {
				t.Errorf("%s: want %q", got, c.want)
			}
		})
	}
}

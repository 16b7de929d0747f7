// Package balancer tests the rebalance command and the balancer with real processes.
package balancer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const partitions, recordsPerPartition = 12, 10

// cluster has three brokers. The topic orders has two replicas of each partition, on brokers 1 and 2.
type cluster struct {
	*node.Cluster
	t      *testing.T
	client *kgo.Client
}

func start(t *testing.T) *cluster {
	c := &cluster{t: t, Cluster: node.StartCluster(t, "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1")}
	var err error
	if c.client, err = kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(10*time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.client.Close)
	topic := kmsg.CreateTopicsRequestTopic{Topic: "orders", NumPartitions: -1, ReplicationFactor: -1}
	var records []*kgo.Record
	for p := range int32(partitions) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{1, 2}})
		for range recordsPerPartition {
			records = append(records, &kgo.Record{Topic: "orders", Partition: p, Value: make([]byte, 50_000)})
		}
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	if resp, err := req.RequestWith(t.Context(), c.client); err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatal(resp, err)
	}
	if err := c.client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return c
}

// quick returns the settings of a balancer that reacts quickly, however full the host's disk is.
func quick(more ...string) []string {
	return append([]string{
		"metric.sampling.interval.ms=300", "execution.progress.check.interval.ms=100", "moldau.balancer.new.broker.delay.ms=0",
		"moldau.balancer.session.timeout.ms=6000", "moldau.balancer.backoff.ms=0", "disk.capacity.threshold=1",
	}, more...)
}

// waitTimeout limits each wait. It is not a performance assertion.
const waitTimeout = 3 * time.Minute

// held returns the number of replicas of orders on a broker, or -1 while one of them is moving.
func (c *cluster) held(broker int32) (n int) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}}
	resp, err := req.RequestWith(c.t.Context(), c.client)
	if err != nil || len(resp.Topics[0].Partitions) != partitions {
		return -1
	}
	for _, p := range resp.Topics[0].Partitions {
		if len(p.Replicas) != 2 {
			return -1
		}
		if p.Replicas[0] == broker || p.Replicas[1] == broker {
			n++
		}
	}
	return n
}

func (c *cluster) throttled() bool {
	configs, err := kadm.NewClient(c.client).DescribeTopicConfigs(c.t.Context(), "orders")
	for _, r := range configs {
		for _, config := range r.Configs {
			if strings.HasSuffix(config.Key, ".throttled.replicas") && config.MaybeValue() != "" {
				return true
			}
		}
	}
	return err != nil
}

func (c *cluster) rebalance(want string, args ...string) string {
	c.t.Helper()
	out, _ := exec.Command(node.Binary(c.t), append([]string{"cluster", "rebalance", "-b", c.Seeds(), "--disk-limit", "1", "--measure", "0"}, args...)...).CombinedOutput()
	if !regexp.MustCompile("(?s)" + want).Match(out) {
		c.t.Errorf("rebalance %v printed no match for %q:\n%s", args, want, out)
	}
	return string(out)
}

// call returns the status and the body of a response as one string.
func call(t *testing.T, method, url string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", string(bytes.TrimSpace(body)))
}

func awaitStatus(t *testing.T, url, want string) {
	t.Helper()
	last := ""
	defer func() {
		if t.Failed() {
			t.Log(last)
		}
	}()
	wait.True(t, waitTimeout, "the status has "+want, func() bool { last = call(t, "GET", url+"/moldau/status"); return strings.Contains(last, want) })
}

func TestCommandAndAutomaticFill(t *testing.T) {
	t.Parallel()
	c := start(t)
	t.Log(c.rebalance(`0 -> 8 .*broker \d .* even share.*8 replicas to copy \(4(\.\d+)?MB\).* about 4s at 1MB/s.*--execute`, "--throttle", "1MB"))
	c.rebalance(`without broker 1: 12 partitions under-replicated, \d+ below min.insync.replicas, 0 offline.*broker 1 is offline`, "--what-if", "lose-broker=1")
	c.rebalance(`12 offline.*no leader to copy from`, "--what-if", "lose-broker=1,lose-broker=2")
	c.rebalance(`4 .*added .*0 -> 6`, "--what-if", "add-brokers=1")
	c.rebalance(`no broker is in rack "x"`, "--what-if", "lose-rack=x")
	c.rebalance(`cannot be combined`, "--what-if", "add-brokers=1", "--execute")
	c.rebalance(`nothing to move`, "--exclude-topics", "ord.*")
	c.rebalance(`0 replicas to copy .* 4 leader changes.*completed 4 moves`, "--goals", "leaders", "--tolerance", "1", "--execute")

	proposer := node.StartService(t, "balancer", c.Seeds(), quick("moldau.balancer.mode=propose")...)
	awaitStatus(t, proposer.URL, `"waiting":"the balancer only proposes"`)
	for request, want := range map[string]string{
		"POST rebalance?dryrun=flase":                  "400 invalid value",
		"POST rebalance?dry_run=false&json=true":       `400 {"version":1,"stackTrace":"","errorMessage":"unrecognized parameter dry_run"}`,
		"POST remove_broker?brokerid=9":                "400 broker 9 does not exist",
		"POST remove_broker":                           "400 parameter brokerid is required",
		"POST rebalance?goals=BrokerSetAwareGoal":      "400 goal BrokerSetAwareGoal is not supported",
		"POST remove_broker?brokerid=1,2&dryrun=false": "500 cannot meet a hard goal",
		"POST rebalance":                               "200 Optimization has",
		"GET rebalance?dryrun=false":                   "404 unrecognized endpoint",
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := call(t, method, proposer.URL+"/kafkacruisecontrol/"+path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %.200s, want %s", request, got, want)
		}
	}
	if n := c.held(3); n != 0 {
		t.Fatalf("broker 3 has %d replicas before a plan was executed", n)
	}
	if err := proposer.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}

	url := node.Service(t, "balancer", c.Seeds(), quick()...)
	awaitStatus(t, url, `"outcome":"completed"`)
	wait.True(t, waitTimeout, "broker 3 is filled and the throttle is removed", func() bool { return c.held(3) >= 7 && !c.throttled() })
	c.rebalance(`nothing to move|completed`, "--execute")
	wait.True(t, waitTimeout, "the second plan is empty", func() bool {
		var plan struct{ Moves []any }
		return json.Unmarshal([]byte(c.rebalance("", "--format", "json")), &plan) == nil && len(plan.Moves) == 0
	})
}

// The leader is paused during a task. The other instance completes the task, and later replaces the
// replicas of a dead broker.
func TestPausedLeaderAndDeadBroker(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	c := start(t)
	settings := quick("default.replication.throttle=300000", "num.concurrent.partition.movements.per.broker=1", "broker.failure.self.healing.threshold.ms=2000")
	first := node.StartService(t, "balancer", c.Seeds(), settings...)
	awaitStatus(t, first.URL, `"state":"running"`)
	if err := first.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	second := node.Service(t, "balancer", c.Seeds(), settings...)
	awaitStatus(t, second, `"outcome":"completed"`)
	if err := first.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, first.URL, `"outcome":"completed"`)
	wait.True(t, waitTimeout, "broker 3 is filled and the throttle is removed", func() bool { return c.held(3) >= 7 && !c.throttled() })

	c.Kill(3)
	wait.True(t, waitTimeout, "the replicas of broker 3 are replaced", func() bool { return c.held(1) == partitions && c.held(2) == partitions })
	wait.True(t, waitTimeout, "the throttle is removed", func() bool { return !c.throttled() })
	wait.True(t, waitTimeout, "a metric reports the internal topics, which have three replicas", func() bool {
		return strings.Contains(call(t, "GET", second+"/metrics"), `moldau_balancer_finding_blocked{kind="dead-broker"} 1`)
	})
	c.consumeAll()
}

func (c *cluster) consumeAll() {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.ConsumeTopics("orders"))
	if err != nil {
		c.t.Fatal(err)
	}
	defer consumer.Close()
	for n := 0; n < partitions*recordsPerPartition; {
		fetches := consumer.PollFetches(c.t.Context())
		if n += fetches.NumRecords(); fetches.Err() != nil {
			c.t.Fatal(fetches.Err())
		}
	}
}

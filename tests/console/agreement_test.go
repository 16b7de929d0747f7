package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// Names that look like markup, and that need escaping in a URL.
const (
	queueName   = "<b>jobs</b>&dry=1"
	streamsName = "<i>app</i>"
)

// startFeatures starts a node with ACLs, tiered storage and backups, and a console.
func startFeatures(t *testing.T, store string) *ledger {
	n := node.Start(t, node.Options{Flags: append(consoleapi.AuthorizerFlags(), node.SetFlags(
		"moldau.store.url=file://"+store, "moldau.tier.upload.ms=1000", "moldau.backup.enable=true", "moldau.backup.interval.ms=3600000",
		"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
		"group.share.min.heartbeat.interval.ms=200", "group.share.heartbeat.interval.ms=200", "group.share.assignment.interval.ms=0",
		"group.share.max.record.lock.duration.ms=600000", "group.share.record.lock.duration.ms=600000",
	)...)})
	return newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, append(quickConsole(), "moldau.console.sql.url=")...))
}

// cli runs a command against the cluster, and returns its standard output.
func (l *ledger) cli(line string) string {
	l.Helper()
	ctx, cancel := context.WithTimeout(l.Context(), settleTimeout)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, node.Binary(l), append(strings.Fields(line), "-b", l.brokers, "--timeout", "1m")...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		l.Fatalf("%s: %v: %s", line, err, &stderr)
	}
	return string(out)
}

// fill creates a topic with five records.
func (l *ledger) fill(topic, flags string) {
	l.cli("topic create " + topic + " " + flags)
	l.write(l.client(kgo.RecordPartitioner(kgo.RoundRobinPartitioner())), topic, "a", "b", "c", "d", "e")
}

// holdQueue creates a queue with five records. Two members hold the first two, and the third is rejected.
func (l *ledger) holdQueue() {
	l.fill("jobs", "")
	l.cli("config alter group " + queueName + " -c share.auto.offset.reset=earliest")
	l.cli("consume jobs --share -n 1 --ack release --group " + queueName) // initializes the share partition
	topics, err := l.admin.ListTopics(l.Context(), "jobs")
	l.must(err)
	// A client would prefetch the remaining records.
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID = new(queueName)
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize = 1000, 1, 1<<20, 1, 1
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topics["jobs"].ID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}
	brokers, err := l.admin.ListBrokers(l.Context())
	l.must(err)
	// A new member holds only one record.
	for _, member := range []string{"AAAAAAAAAAAAAAAAAAAAAg", "AAAAAAAAAAAAAAAAAAAAAw"} {
		req.MemberID = &member
		leader := l.client(kgo.ConnIdleTimeout(5 * settleTimeout)).Broker(int(brokers[0].NodeID))
		wait.For(l, waitTimeout, func() error {
			resp, err := req.RequestWith(l.Context(), leader)
			l.must(err)
			acquired := len(resp.Topics) > 0 && len(resp.Topics[0].Partitions[0].AcquiredRecords) > 0
			return wait.Expect(acquired, "nothing acquired: %+v", resp)
		})
	}
	l.cli("consume jobs --share -n 1 --ack reject --group " + queueName)
}

// joinStreams creates a streams group with two subtopologies and a lag of three.
func (l *ledger) joinStreams() {
	l.fill("clicks", "")
	l.create("app-repartition", "app-changelog")
	l.commit(streamsName, "clicks", 2)
	none := []kmsg.TaskIDs{}
	req := &kmsg.StreamsGroupHeartbeatRequest{
		Group: streamsName, MemberID: "thread", ProcessID: new("process"), RebalanceTimeoutMillis: 60_000, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"clicks"}, RepartitionSinkTopics: []string{"app-repartition"}},
			{SubtopologyID: "<u>1</u>", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "app-repartition"}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "app-changelog"}}},
		}},
	}
	resp, err := req.RequestWith(l.Context(), l.plain.Broker(1))
	if err != nil || resp.ErrorCode != 0 {
		l.Fatalf("join the streams group: %+v, %v", resp, err)
	}
}

// mirrorTopic mirrors a topic with the offsets 2 to 4 from a second cluster.
func (l *ledger) mirrorTopic(topic string) {
	source := newLedger(l.T, node.Start(l, node.Options{}).Kafka, "")
	source.fill(topic, "")
	source.deleteBefore(topic, 2)
	mirror := exec.Command(node.Binary(l), "mirror", "run", "--from", source.brokers, "--to", l.brokers, "--topics", topic, "--listen", "127.0.0.1:0")
	l.must(mirror.Start())
	defer func() { _, _ = mirror.Process.Kill(), mirror.Wait() }()
	l.awaitAPI("/topics/"+topic, `"start":2,"end":5`)
}

func (l *ledger) deleteBefore(topic string, offset int64) {
	var before kadm.Offsets
	before.AddOffset(topic, 0, offset, -1)
	l.must(admin.NewClient(l.plain, waitTimeout).DeleteRecords(l.Context(), before))
}

// agreeOnLag waits until the command line and the console report a lag, and agree on each partition.
func (l *ledger) agreeOnLag(name, groupType string, want int64) {
	l.Helper()
	type group struct {
		Type    string
		Lag     int64
		Offsets []struct {
			Topic          string
			Partition, Lag int64
			InFlight       struct{ Acquired int64 }
		}
	}
	wait.For(l, waitTimeout, func() error {
		var printed []group
		var shown group
		l.must(json.Unmarshal([]byte(l.cli("group describe --format json "+name)), &printed))
		l.must(json.Unmarshal([]byte(l.get("/group?name="+url.QueryEscape(name))), &shown))
		same := fmt.Sprint(printed[0]) == fmt.Sprint(shown)
		return wait.Expect(same && shown.Lag == want && shown.Type == groupType, "%s: the command has %v and the console %v, want %s %d", name, printed, shown, groupType, want)
	})
}

// checkKafkaLags checks the cases that need no feature of Moldau.
func checkKafkaLags(l *ledger) {
	l.fill("wide", "-p 3")
	l.commit("one-partition", "wide", 1)
	l.agreeOnLag("one-partition", "classic", 4)

	l.fill("purged", "")
	l.cli("consume purged -n 1 --group modern --group-protocol consumer")
	l.deleteBefore("purged", 3)
	l.agreeOnLag("modern", "consumer", 2)

	l.create("transactional")
	l.begin("bank", "transactional", "0", "1")(kgo.TryCommit)
	l.begin("bank", "transactional", "3")(kgo.TryAbort)
	l.commit("at-marker", "transactional", 2)
	l.agreeOnLag("at-marker", "classic", 0)

	l.holdQueue()
	l.agreeOnLag(queueName, "share", 4)
}

func TestCommandLineAndConsoleAgree(t *testing.T) {
	t.Parallel()
	l := startFeatures(t, t.TempDir())
	l.cli("tenant create shop --member alice")
	l.fill("shop.tiered", "-c remote.storage.enable=true")
	checkKafkaLags(l)
	l.awaitAPI("/queues", `"inFlight":{"acquired":2,"delayed":0,"archiving":0}}],"hidden":0,"stale":false,"total":1`)
	l.joinStreams()
	l.agreeOnLag(streamsName, "streams", 3)
	l.commit("tenant", "shop.tiered", 1)
	l.agreeOnLag("tenant", "classic", 4)
	l.awaitAPI("/topics/shop.tiered/features", `{"tiered":true,"tenant":"shop"}`)
	l.mirrorTopic("mirrored")
	l.commit("standby", "mirrored", 0)
	l.agreeOnLag("standby", "classic", 3)
	l.awaitAPI("/topics/mirrored/features", `{"mirror":"following"}`)

	node.Service(t, "registry", l.brokers, "kafkastore.topic=our-types")
	l.create("_moldau-sql-x", "docker-connect-status", "__mine")
	const want = "__mine app-changelog app-repartition clicks docker-connect-status jobs jobs-share-dlq " +
		"mirrored purged shop.tiered transactional wide"
	wait.For(t, waitTimeout, func() error {
		type row struct {
			Name               string
			Bytes, RemoteBytes int64
		}
		var topics []admin.Topic
		var shown struct{ Topics []row }
		l.must(json.Unmarshal([]byte(l.cli("topic list --sizes --format json")), &topics))
		l.must(json.Unmarshal([]byte(l.get("/topics")), &shown))
		var printed []row
		var names []string
		for _, topic := range topics {
			printed = append(printed, row{topic.Topic, topic.Size.LocalBytes, topic.Size.RemoteBytes})
			names = append(names, topic.Topic)
		}
		uploaded := slices.ContainsFunc(printed, func(r row) bool { return r.Bytes > 0 && r.RemoteBytes > 0 })
		return wait.Expect(slices.Equal(printed, shown.Topics) && uploaded && strings.Join(names, " ") == want, "the command lists %v and the console %v", printed, shown.Topics)
	})
	l.awaitAPI("/topics/our-types", `"internal":true`)
	checkPagePermissions(l)
}

// checkPagePermissions checks that the routes of queues, groups and backups honor ACLs and the read-only mode.
func checkPagePermissions(l *ledger) {
	queue := "?name=" + url.QueryEscape(queueName)
	l.commit("one-partition", "purged", 3)
	for _, on := range []string{`"group","name":"*"`, `"topic","name":"wide"`, `"topic","name":"clicks"`, `"topic","name":"shop.tiered"`} {
		call(l.T, l.console, "POST", "/access", `{"principal":"guest","resource":`+on+`,"pattern":"literal","operation":"describe","permission":"allow"}`)
	}
	c := startSecured(l.T, l.brokers)
	const change = ` {"set":{"share.delivery.count.limit":"3"}}`
	for _, step := range [][3]string{
		{"root GET /group?name=one-partition", "200", `"lag":6,"lagLine":[`},
		{"guest GET /group?name=one-partition", "200", `"lag":4,"lagLine":null`},
		{"root GET /group?name=" + url.QueryEscape(streamsName), "200", "app-changelog"},
		{"guest GET /group?name=" + url.QueryEscape(streamsName), "200", `"topology":null`},
		{"guest GET /queues", "200", `"acquired":0`},
		{"viewer GET /queues", "200", `"total":0`},
		{"viewer GET /topics?q=wide", "200", `"groups":0`},
		{"viewer GET /queue" + queue, "404", ""},
		{"guest GET /queue" + queue, "403", ""},
		{"guest GET /group/settings" + queue, "403", ""},
		{"guest POST /group/settings" + queue + change, "403", ""},
		{"root POST /group/settings" + queue + change, "200", ""},
		{`root POST /group/offsets?name=modern {"to":"end"}`, "200", ""},
		{"root POST /group/offsets" + queue + ` {"to":"end"}`, "200", ""},
		{"guest GET /topics/shop.tiered/features", "200", "{}"},
		{"guest GET /topics/wide/acls", "403", ""},
		{"guest GET /group/acls" + queue, "403", ""},
		{"viewer GET /topics/shop.tiered/acls", "200", `"name":"shop.","pattern":"prefixed"`},
		{"guest GET /nodes/1/partitions", "200", `"total":5`},
		{"guest GET /backups", "403", ""},
		{"guest GET /backups/points", "403", ""},
		{"viewer GET /backups", "200", `"enabled":true`},
		{"viewer GET /backups/source", "200", `"store":""`},
		{"viewer POST /backups {}", "403", ""},
		{"root POST /backups?dry=1 {}", "400", "dry run"},
		{"root DELETE /topics/wide?dry=1", "400", "dry run"},
		{"root POST /backups {}", "200", `"done":true`},
		{`viewer POST /backups/verify {"sequence":1}`, "403", ""},
		{`root POST /backups/verify {"sequence":1}`, "200", `"done":true`},
		{`root POST /backups/verify {"sequence":999}`, "404", "999"},
	} {
		c.expect(step[0], step[1], step[2])
	}
	readOnly := node.Service(l, "console", l.brokers, append(quickConsole(), "moldau.console.sql.url=", "moldau.console.read-only=true")...)
	for _, path := range []string{"/backups", "/backups/verify", "/group/settings" + queue} {
		if _, got := call(l.T, readOnly, "POST", path, "{}"); !strings.Contains(got, "read-only") {
			l.Errorf("%s on a read-only console: %s", path, got)
		}
	}
}

func TestCommandLineAndConsoleAgreeOnApacheKafka(t *testing.T) {
	peer.Heavy(t)
	brokers := framework.StartKafka(t, framework.Config{Properties: []string{
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1", "share.coordinator.state.topic.num.partitions=1",
	}}).Address()
	l := newLedger(t, brokers, node.Service(t, "console", brokers, append(quickConsole(), "moldau.console.sql.url=")...))
	checkKafkaLags(l)
	l.awaitAPI("/group?name="+url.QueryEscape(queueName), `"inFlight":null`)
	l.awaitAPI("/group/settings?name="+url.QueryEscape(queueName), `"own":true`)
	l.awaitAPI("/backups", `"supported":false`)
	l.awaitAPI("/topics/wide/features", "{}")
}

// The controller in a Metadata response is an arbitrary broker, so one snapshot could be right by chance.
func TestControllerAndOfflineLag(t *testing.T) {
	peer.Heavy(t)
	c := node.StartCluster(t, "--set", "offsets.topic.num.partitions=1")
	l := newLedger(t, c.Seeds(), node.Service(t, "console", c.Seeds(), append(quickConsole(), "moldau.console.sql.url=")...))
	l.fill("spread", "-p 3 -r 1")
	l.commit("readers", "spread", 0)
	l.agreeOnLag("readers", "classic", 5)
	var active int32
	agreeing := map[int64]bool{}
	wait.For(t, settleTimeout, func() error {
		cluster, err := admin.NewClient(l.plain, waitTimeout).DescribeCluster(t.Context(), admin.ClusterOptions{})
		l.must(err)
		var shown struct{ At, Controller int64 }
		l.must(json.Unmarshal([]byte(l.get("/nodes")), &shown))
		active, agreeing[shown.At] = cluster.Controller, true
		if shown.Controller != int64(active) {
			clear(agreeing)
		}
		return wait.Expect(len(agreeing) >= 30, "the console marks node %d, and the controller is %d", shown.Controller, active)
	})
	l.must(c.Stop(active))
	l.awaitAPI("/group?name=readers", `"unknown":true`)
	l.awaitAPI("/groups", `"lag":-1`)
	l.awaitAPI(fmt.Sprintf("/nodes/%d/partitions", active), `"leader":-1`)
}

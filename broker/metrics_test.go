package broker_test

import (
	"bufio"
	"encoding/binary"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// processMetrics are exported by the command that runs the node, and are covered by its tests.
var processMetrics = []string{"kafka_server_app_info", "moldau_log_lines_dropped_total"}

// authenticationMetrics need a SASL listener, and are covered by tests/security.
var authenticationMetrics = []string{
	"kafka_server_socket_server_metrics_successful_authentication_total", "kafka_server_socket_server_metrics_failed_authentication_total", "moldau_delegation_tokens",
}

// movedBetweenBrokers are metrics that do not change with a single broker.
var movedBetweenBrokers = []string{
	"kafka_server_replicamanager_isrshrinks_total", "kafka_server_replicamanager_isrexpands_total",
	"kafka_server_replicamanager_failedisrupdates_total",
	"kafka_server_brokertopicmetrics_replicationbytesin_total", "kafka_server_brokertopicmetrics_replicationbytesout_total",
	"kafka_server_replicafetchermanager_maxlag", "kafka_server_replicafetchermanager_failedpartitionscount",
	"moldau_replication_streamed_bytes_total", "moldau_replication_corrupt_answers_total", "moldau_replication_disconnected_leaders",
}

// cleanerProblemMetrics stay 0 unless compaction fails, waits, or takes at least a second.
var cleanerProblemMetrics = []string{
	"kafka_log_logcleaner_deadthreadcount", "kafka_log_logcleaner_max_clean_time_secs",
	"kafka_log_logcleaner_max_compaction_delay_secs", "kafka_log_logcleanermanager_max_dirty_percent",
	"kafka_log_logcleanermanager_uncleanable_bytes", "kafka_log_logcleanermanager_uncleanable_partitions_count",
}

// metricsWorld is a node with its /metrics endpoint and the values observed for each metric.
type metricsWorld struct {
	*node
	fs    *faultfs.FS
	mem   *memfs.FS
	http  string
	names []string                      // from docs/reference/metrics.md
	seen  map[string]map[float64]bool   // the sums over all labels
	last  map[string]map[string]float64 // by labels, as of the last scrape
}

// Every metric in docs/reference/metrics.md changes when the thing that it measures changes. A
// metric that never changes would make a dashboard misleading.
func TestEveryMetricMoves(t *testing.T) {
	w := newMetricsWorld(t)
	w.scrape() // nothing is serving yet
	w.run()
	w.scrape()
	c := w.client()
	w.elections(c)
	w.records(c)
	w.transaction(c)
	w.groups(c)
	w.compaction(c)
	w.frames(c)
	w.exceedConnectionLimits(c)
	w.fullDisk(c)
	w.hungDisk(c)
	w.lostDisk(c)
	for _, name := range w.names {
		if slices.Contains(authenticationMetrics, name) || isFeatureMetric(name) || isTierMetric(name) || isBackupMetric(name) || isRepairMetric(name) || isMoveMetric(name) {
			continue
		}
		if strings.HasPrefix(name, "moldau_schema_") { // these need a registry, and are covered by tests/validation
			continue
		}
		if strings.HasPrefix(name, "moldau_replication_store_") || name == "moldau_replication_cross_rack_bytes_total" { // see withZones
			continue
		}
		if name == "moldau_mixed_kafka_brokers" { // exists only under Apache Kafka's controllers
			continue
		}
		if name == "moldau_wait_seconds" { // covered by the callers of awaitWaits
			continue
		}
		if len(w.seen[name]) < 2 && !slices.Contains(slices.Concat(processMetrics, movedBetweenBrokers, cleanerProblemMetrics, hostMetrics), name) {
			t.Errorf("%s never moved: %v", name, w.seen[name])
		}
	}
	_ = w.quit() // not a clean shutdown: a directory is offline
}

func newMetricsWorld(t *testing.T, more ...config.Property) *metricsWorld {
	t.Helper()
	return newMetricsWorldWith(t, nil, more...)
}

func newMetricsWorldWith(t *testing.T, store object.Store, more ...config.Property) *metricsWorld {
	t.Helper()
	settings := nodeSettings(t, append([]config.Property{
		twoDirs, {Name: "socket.request.max.bytes", Value: "1048576"}, {Name: "moldau.request.memory.bytes", Value: "4194304"},
		{Name: "broker.session.timeout.ms", Value: "60000"}, {Name: "offsets.topic.num.partitions", Value: "1"},
		{Name: "group.initial.rebalance.delay.ms", Value: "0"},
		{Name: "default.replication.factor", Value: "1"}, {Name: "offsets.topic.replication.factor", Value: "1"},
		{Name: "transaction.state.log.num.partitions", Value: "1"}, {Name: "transaction.state.log.replication.factor", Value: "1"},
		{Name: "log.cleaner.backoff.ms", Value: "0"},
	}, more...)...)
	clk := sysclock.New()
	mem := memfs.New()
	w := &metricsWorld{mem: mem, fs: faultfs.New(mem, clk), seen: map[string]map[float64]bool{}}
	events := observe.NewCounter(&eventLog{})
	w.node = newNode(t, 7, broker.Config{
		Settings: settings, FS: w.fs, Clock: clk, Events: events,
		Tuning: tune.Params{GroupsEvery: time.Millisecond, Tier: quickTier, DirectFilesMax: 1}, Store: store,
	})
	w.documented()
	l, err := w.net.Listen("metrics:0")
	if err != nil {
		t.Fatal(err)
	}
	server, err := observe.New(observe.Config{Listener: l, Source: w.broker, Clock: clk, Events: events, Ready: w.broker.Healthy})
	if err != nil {
		t.Fatal(err)
	}
	w.http = server.Addr()
	served := make(chan error, 1)
	go func() { served <- server.Serve() }()
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Error(err)
		}
		<-served
	})
	return w
}

// documented reads the metric names from docs/reference/metrics.md.
func (w *metricsWorld) documented() {
	text, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		w.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		name, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " ")
		if strings.HasPrefix(name, "kafka_") || strings.HasPrefix(name, "moldau_") {
			w.names = append(w.names, name)
			w.seen[name] = map[float64]bool{}
		}
	}
	if len(w.names) < 50 {
		w.t.Fatalf("docs/reference/metrics.md has %d metrics", len(w.names))
	}
}

func (w *metricsWorld) run() {
	w.t.Helper()
	w.begin()
	w.awaitReady()
}

// scrape reads /metrics once.
func (w *metricsWorld) scrape() {
	w.t.Helper()
	conn, err := w.net.Dial(w.http, time.Second, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte("GET /metrics HTTP/1.0\r\n\r\n")); err != nil {
		w.t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		w.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	w.last = map[string]map[string]float64{}
	for line := range strings.Lines(string(body)) {
		series, text, ok := strings.Cut(strings.TrimSpace(line), " ")
		if value, err := strconv.ParseFloat(text, 64); ok && err == nil && !strings.HasPrefix(line, "#") {
			w.note(series, value)
		}
	}
	for _, name := range w.names {
		sum := 0.0
		for _, v := range w.last[name] {
			sum += v
		}
		w.seen[name][sum] = true
	}
}

// note records a sample under its metric's name. For a summary it records the sum.
func (w *metricsWorld) note(series string, value float64) {
	name, labels, _ := strings.Cut(series, "{")
	if w.seen[name] == nil {
		name = strings.TrimSuffix(name, "_sum")
	}
	if w.seen[name] == nil && !strings.HasSuffix(series, "_count") && (strings.HasPrefix(name, "kafka_") || strings.HasPrefix(name, "moldau_")) &&
		!strings.HasSuffix(name, "_count") {
		w.t.Errorf("%s is shown and not documented", name)
	}
	if w.last[name] == nil {
		w.last[name] = map[string]float64{}
	}
	w.last[name][strings.TrimSuffix(labels, "}")] = value
}

// value returns the value of a series in the last scrape.
func (w *metricsWorld) value(name, labels string) float64 { return w.last[name][labels] }

// await scrapes until holds returns true.
func (w *metricsWorld) await(what string, holds func() bool) {
	w.t.Helper()
	wait.True(w.t, testTimeout, what, func() bool {
		w.scrape()
		return holds()
	})
}

// want scrapes and checks the given series.
func (w *metricsWorld) want(values map[string]float64) {
	w.t.Helper()
	w.scrape()
	for series, want := range values {
		name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
		if got := w.value(name, labels); got != want {
			w.t.Errorf("%s is %v, want %v", series, got, want)
		}
	}
}

// elections simulates a second broker that leads a partition, leaves, and is replaced by an
// out-of-sync replica.
func (w *metricsWorld) elections(c *client) {
	w.t.Helper()
	ctl := w.clientAt(controllerAddr)
	meta := c.roundTrip(&kmsg.MetadataRequest{Version: 5, Topics: []kmsg.MetadataRequestTopic{}}).(*kmsg.MetadataResponse)
	reg := registration(*meta.ClusterID, 2)
	reg.Version = 1
	r := ctl.roundTrip(reg).(*kmsg.BrokerRegistrationResponse)
	if r.ErrorCode != 0 {
		w.t.Fatalf("register broker 2: %s", kafka.ErrorCode(r.ErrorCode))
	}
	w.await("a fenced broker", func() bool { return w.value("kafka_controller_kafkacontroller_fencedbrokercount", "") == 1 })
	beat := func(fence bool) {
		hb := &kmsg.BrokerHeartbeatRequest{BrokerID: 2, BrokerEpoch: r.BrokerEpoch, CurrentMetadataOffset: 1 << 40, WantFence: fence}
		if code := ctl.roundTrip(hb).(*kmsg.BrokerHeartbeatResponse).ErrorCode; code != 0 {
			w.t.Fatalf("heartbeat of broker 2: %s", kafka.ErrorCode(code))
		}
	}
	beat(false)
	w.await("a second broker", func() bool { return w.value("kafka_controller_kafkacontroller_activebrokercount", "") == 2 })
	w.assign(c, "led", 1, 2)
	w.shrink(ctl, w.assign(c, "away", 2, 1), r.BrokerEpoch)
	w.want(map[string]float64{`kafka_server_replicamanager_underreplicatedpartitions`: 0, `kafka_controller_kafkacontroller_offlinepartitionscount`: 0})
	beat(true)
	w.await("a partition without a leader", func() bool {
		return w.value("kafka_controller_kafkacontroller_offlinepartitionscount", "") == 1 && w.value("kafka_server_replicamanager_underreplicatedpartitions", "") == 1
	})
	w.want(map[string]float64{
		`kafka_cluster_partition_underreplicated{partition="0",topic="led"}`: 1,
		`kafka_controller_kafkacontroller_preferredreplicaimbalancecount`:    0,
		`kafka_controller_controllerstats_uncleanleaderelections_total`:      0,
	})
	c.electUnclean("away", 0)
	w.want(map[string]float64{
		`kafka_controller_kafkacontroller_offlinepartitionscount`:         0,
		`kafka_controller_kafkacontroller_preferredreplicaimbalancecount`: 1,
		`kafka_controller_controllerstats_uncleanleaderelections_total`:   1,
	})
}

// shrink makes broker 2, as the leader, report itself as the only in-sync replica.
func (w *metricsWorld) shrink(ctl *client, topic kafka.UUID, brokerEpoch int64) {
	w.t.Helper()
	part := kmsg.AlterPartitionRequestTopicPartition{NewEpochISR: []kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{{BrokerID: 2, BrokerEpoch: brokerEpoch}}}
	code := kafka.ErrInvalidUpdateVersion
	for ; code == kafka.ErrInvalidUpdateVersion && part.PartitionEpoch < 10; part.PartitionEpoch++ {
		a := ctl.roundTrip(&kmsg.AlterPartitionRequest{Version: 3, BrokerID: 2, BrokerEpoch: brokerEpoch, Topics: []kmsg.AlterPartitionRequestTopic{{
			TopicID: topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{part},
		}}}).(*kmsg.AlterPartitionResponse)
		code = kafka.ErrorCode(a.Topics[0].Partitions[0].ErrorCode)
	}
	if code != kafka.ErrNone {
		w.t.Fatalf("shrink the ISR: %s", code)
	}
}

// assign creates a single-partition topic on the brokers, with min.insync.replicas=1.
func (w *metricsWorld) assign(c *client, name string, brokers ...int32) kafka.UUID {
	w.t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, 10_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: brokers}}
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: str("1")}}
	req.Topics = append(req.Topics, topic)
	t := c.roundTrip(req).(*kmsg.CreateTopicsResponse).Topics[0]
	if t.ErrorCode != 0 {
		w.t.Fatalf("create %s: %s", name, kafka.ErrorCode(t.ErrorCode))
	}
	return t.TopicID
}

// records changes the metrics of logs and log directories.
func (w *metricsWorld) records(c *client) {
	w.t.Helper()
	w.createUnderReplicated("lacking")
	c.createTopic("cached", 1, "moldau.durability=os")
	c.createTopic("t", 8, "max.message.bytes=1000")
	one := records(w.t, batch.CodecNone, "one")
	c.produce("t", 0, -1, one)
	c.produce("cached", 0, 1, one)
	c.multi("t", 0, 8, 10_000, one) // more files than one disk turn syncs individually
	size := float64(len(one))
	w.want(map[string]float64{
		`kafka_server_brokertopicmetrics_messagesin_total{topic="t"}`:           9,
		`kafka_server_brokertopicmetrics_bytesin_total{topic="t"}`:              9 * size,
		`kafka_server_brokertopicmetrics_totalproducerequests_total{topic="t"}`: 9,
		`kafka_log_log_logendoffset{partition="0",topic="t"}`:                   2,
		`kafka_log_log_size{partition="0",topic="t"}`:                           2 * size,
		`kafka_log_log_numlogsegments{partition="0",topic="t"}`:                 1,
		`kafka_cluster_partition_underminisr{partition="0",topic="lacking"}`:    1,
		`kafka_cluster_partition_atminisr{partition="0",topic="t"}`:             1,
	})
	for name, code := range map[string]kafka.ErrorCode{
		"too large": kafka.ErrorCode(c.produce("t", 0, -1, records(w.t, batch.CodecNone, strings.Repeat("x", 2000))).ErrorCode),
		"no offset": kafka.ErrorCode(c.fetch("t", 0, 1000).ErrorCode),
	} {
		if code == kafka.ErrNone {
			w.t.Errorf("%s: no error", name)
		}
	}
	c.fetch("t", 0, 0)
	c.deleteRecords("t", 0, 1)
	session := &kmsg.FetchRequest{Version: 12, ReplicaID: -1, MaxBytes: 1000, SessionEpoch: 0, Topics: []kmsg.FetchRequestTopic{{
		Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{Partition: 1, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, PartitionMaxBytes: 1000}},
	}}}
	if id := c.roundTrip(session).(*kmsg.FetchResponse).SessionID; id == 0 {
		w.t.Error("no fetch session")
	}
	w.want(map[string]float64{
		`kafka_server_brokertopicmetrics_bytesout_total{topic="t"}`:           3 * size,
		`kafka_server_brokertopicmetrics_totalfetchrequests_total{topic="t"}`: 3,
		`kafka_server_brokertopicmetrics_failedfetchrequests_total`:           1,
		`kafka_server_brokertopicmetrics_failedproducerequests_total`:         1,
		`kafka_log_log_logstartoffset{partition="0",topic="t"}`:               1,
		`kafka_server_fetchsessioncache_numincrementalfetchsessions`:          1,
	})
	w.await("a sync in the background", func() bool {
		return w.value("moldau_disk_background_syncs_total", `logdirectory="a"`)+w.value("moldau_disk_background_syncs_total", `logdirectory="b"`) > 0
	})
}

// groups takes groups through every state.
func (w *metricsWorld) groups(c *client) {
	w.t.Helper()
	s := &session{t: w.t, c: c, broker: c}
	awaitCoordinator(c, "g")
	const name = "kafka_coordinator_group_groupmetadatamanager_"
	member := w.joined(c, "g")
	w.want(map[string]float64{name + "numgroups": 1, name + "numgroupscompletingrebalance": 1, name + "numgroupsstable": 0})
	sync := &kmsg.SyncGroupRequest{Version: 3, Group: "g", Generation: 1, MemberID: member}
	if code := c.roundTrip(sync).(*kmsg.SyncGroupResponse).ErrorCode; code != 0 {
		w.t.Fatalf("sync: %s", kafka.ErrorCode(code))
	}
	w.want(map[string]float64{name + "numgroupsstable": 1, name + "numgroupscompletingrebalance": 0})
	commit := &kmsg.OffsetCommitRequest{Version: 8, Group: "g", Generation: 1, MemberID: member, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 0, Offset: 1, LeaderEpoch: -1}, {Partition: 1, Offset: 1, LeaderEpoch: -1}},
	}}}
	if p := c.roundTrip(commit).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 {
		w.t.Fatalf("commit: %s", kafka.ErrorCode(p.ErrorCode))
	}
	w.want(map[string]float64{name + "numoffsets": 2})
	w.await("a group that is behind", func() bool {
		return w.value("moldau_group_lag_records", `group="g"`) > 0 && w.value("moldau_group_behind_seconds", `group="g"`) > 0
	})
	// A second member waits for the first to rejoin.
	second := w.client()
	join := joinRequest("g", "")
	join.Version = 3
	if _, err := second.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, join, 1)); err != nil {
		w.t.Fatal(err)
	}
	w.await("a rebalance", func() bool { return w.value(name+"numgroupspreparingrebalance", "") == 1 })
	_ = second.conn.Close()
	leave := &kmsg.LeaveGroupRequest{Version: 1, Group: "g", MemberID: member}
	if code := c.roundTrip(leave).(*kmsg.LeaveGroupResponse).ErrorCode; code != 0 {
		w.t.Fatalf("leave: %s", kafka.ErrorCode(code))
	}
	s.prepare(2, &kmsg.OffsetCommitRequest{Group: "simple", Generation: -1, Topics: commit.Topics})
	w.want(map[string]float64{name + "numgroupsempty": 1, name + "numgroups": 2, name + "numoffsets": 4})
}

// joined returns a member of a new group that is waiting for its assignment.
func (w *metricsWorld) joined(c *client, group string) string {
	w.t.Helper()
	join := joinRequest(group, "")
	join.Version = 3
	resp := c.roundTrip(join).(*kmsg.JoinGroupResponse)
	if resp.ErrorCode != 0 {
		w.t.Fatalf("join %s: %s", group, kafka.ErrorCode(resp.ErrorCode))
	}
	return resp.MemberID
}

// frames sends malformed and partial frames, which appear in the memory and rejection metrics.
func (w *metricsWorld) frames(*client) {
	w.t.Helper()
	bad := w.client()
	if _, err := bad.conn.Write([]byte{0xff, 0xff, 0xff, 0xff}); err != nil {
		w.t.Fatal(err)
	}
	w.await("a rejected connection", func() bool { return w.value("moldau_connections_refused_total", `listener="clients"`) == 1 })
	const frameBytes = 1 << 20
	half := make([]byte, frameBytes-10)
	binary.BigEndian.PutUint32(half, frameBytes-4)
	copy(half[4:], []byte{0, 0, 0, 9}) // a Produce
	for range 8 {
		c := w.client()
		go func() { _, _ = c.conn.Write(half) }() // some are never read
	}
	w.await("memory of requests", func() bool { return w.value("kafka_network_socketserver_memorypoolused", "") > 0 })
	w.await("an evicted request", func() bool { return w.value("moldau_requests_evicted_total", "") > 0 })
}

// exceedConnectionLimits opens more connections than the limits allow while it changes the limits.
func (w *metricsWorld) exceedConnectionLimits(c *client) {
	w.t.Helper()
	c.setBroker("", "max.connections.per.ip", "1")
	overLimit := w.client()
	if n, err := overLimit.conn.Read(make([]byte, 1)); err != io.EOF {
		w.t.Errorf("a connection beyond the limit of its address: %d bytes, %v", n, err)
	}
	w.await("a connection over the limit", func() bool { return w.value("moldau_connections_over_limit_total", `listener="clients"`) == 1 })
	c.setBroker("", "max.connections.per.ip", "1000")
	c.setBroker("", "max.connections", "1")
	waits := w.client()
	if _, err := waits.conn.Write([]byte{0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff}); err != nil {
		w.t.Fatal(err)
	}
	w.await("a listener that waits", func() bool { return w.value("moldau_events_total", `kind="accept-blocked"`) == 1 })
	c.setBroker("", "max.connections", "1000")
	if _, err := waits.conn.Read(make([]byte, 1)); err != nil {
		w.t.Errorf("a connection that waited: %v", err)
	}
	w.await("a connection that waited", func() bool { return w.value("moldau_acceptor_blocked_seconds_total", `listener="clients"`) > 0 })
	c.setBroker("", "max.connection.creation.rate", "1")
	for range 12 { // a burst of ten is not throttled
		w.client()
	}
	w.await("a connection that came too soon", func() bool { return w.value("moldau_acceptor_throttled_seconds_total", `listener="clients"`) > 0 })
	c.setBroker("", "max.connection.creation.rate", "2147483647")
}

// hungDisk blocks a sync.
func (w *metricsWorld) hungDisk(c *client) {
	w.t.Helper()
	hold := make(chan struct{})
	var removes []func()
	for _, dir := range []string{"a", "b"} {
		for _, depth := range []string{"/*", "/*/*"} {
			removes = append(removes, w.fs.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Pattern: dir + depth, Hold: hold}))
		}
	}
	p := c.multi("t", 0, 8, 50, records(w.t, batch.CodecNone, "slow"))[0]
	if kafka.ErrorCode(p.ErrorCode) != kafka.ErrRequestTimedOut {
		w.t.Errorf("produce to a hung disk: %s", kafka.ErrorCode(p.ErrorCode))
	}
	w.await("a sync that hangs", func() bool {
		return w.value("moldau_disk_pending_bytes", `logdirectory="a"`) > 0 && w.value("moldau_disk_sync_running_ms", `logdirectory="a"`) > 0
	})
	for _, remove := range removes {
		remove()
	}
	close(hold)
	w.await("the end of the sync", func() bool { return w.value("moldau_disk_pending_bytes", `logdirectory="a"`) == 0 })
}

// fullDisk leaves no space for appends.
func (w *metricsWorld) fullDisk(c *client) {
	w.t.Helper()
	// Only partitions need new space: the journal overwrites its blocks.
	heal := w.fs.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "a/*/*", Err: vfs.ErrNoSpace})
	if p := c.multi("t", 0, 8, 10_000, records(w.t, batch.CodecNone, "full"))[0]; kafka.ErrorCode(p.ErrorCode) != kafka.ErrKafkaStorageError {
		w.t.Errorf("produce to a full disk: %s", kafka.ErrorCode(p.ErrorCode))
	}
	w.await("a full disk", func() bool { return w.value("moldau_disk_full", `logdirectory="a"`) == 1 })
	heal()
	w.await("space again", func() bool {
		c.multi("t", 0, 8, 10_000, records(w.t, batch.CodecNone, "fits"))
		return w.value("moldau_events_total", `kind="appends-resumed"`) == w.value("moldau_events_total", `kind="appends-refused"`)
	})
}

// lostDisk takes a directory offline.
func (w *metricsWorld) lostDisk(c *client) {
	w.t.Helper()
	failB(w.fs, errDisk, faultfs.OpSync)
	c.multi("t", 0, 8, 10_000, records(w.t, batch.CodecNone, "lost"))
	w.await("a lost directory", func() bool {
		return w.value("kafka_log_logmanager_offlinelogdirectorycount", "") == 1 && w.value("kafka_server_replicamanager_offlinereplicacount", "") > 0
	})
	w.want(map[string]float64{`kafka_log_logmanager_logdirectoryoffline{logdirectory="b"}`: 1, `kafka_log_logmanager_logdirectoryoffline{logdirectory="a"}`: 0})
}

// transaction keeps a transaction open for a while, which blocks read_committed consumers.
func (w *metricsWorld) transaction(c *client) {
	w.t.Helper()
	s := &session{t: w.t, c: c, broker: c}
	p, init := producer{id: "open"}, kmsg.NewPtrInitProducerIDRequest()
	init.Version, init.TransactionalID, init.TransactionTimeoutMillis = 5, &p.id, 60_000
	for {
		find := &kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: p.id, CoordinatorType: 1} // creates the topic
		if c.roundTrip(find).(*kmsg.FindCoordinatorResponse).ErrorCode != 0 {
			continue
		}
		if r := c.roundTrip(init).(*kmsg.InitProducerIDResponse); r.ErrorCode == 0 {
			p.pid, p.epoch = r.ProducerID, r.ProducerEpoch
			break
		}
	}
	s.begin(p)
	req := produceRequest(-1, "t", kafka.UUID{}, 0, encoded(w.t, batch.BuilderOptions{Producer: &batch.Producer{ID: p.pid, Epoch: p.epoch}, Transactional: true}, oneRecord(1)))
	req.Version, req.TransactionID = 11, &p.id
	if r := c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; r.ErrorCode != 0 {
		w.t.Fatalf("produce in a transaction: %s", kafka.ErrorCode(r.ErrorCode))
	}
	w.await("an open transaction", func() bool {
		return w.value("kafka_cluster_partition_laststableoffsetlag", `partition="0",topic="t"`) == 1 &&
			w.value("moldau_partition_oldest_transaction_seconds", `partition="0",topic="t"`) > 0
	})
	s.prepare(3, endTxn(p, true))
	s.ended(p.id)
}

// compaction commits many offsets for one group so that they are compacted.
func (w *metricsWorld) compaction(c *client) {
	w.t.Helper()
	text, at := strings.Repeat("x", 4000), int64(0)
	w.await("a compacted log", func() bool {
		for range 200 {
			at++
			req := commitRequest("compacted", "t", at)
			req.Topics[0].Partitions[0].Metadata = &text
			if p := c.roundTrip(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 {
				w.t.Fatalf("commit: %s", kafka.ErrorCode(p.ErrorCode))
			}
		}
		return w.value("moldau_cleaner_logs_total", "") > 0
	})
}

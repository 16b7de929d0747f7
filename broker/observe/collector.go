package observe

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
)

// Limits on the number of series. A node with more than partitionsShownMax partitions exports only
// totals, without per-partition series. topicsShownMax limits topics. groupsShownMax limits groups
// to those with the highest lag.
const (
	partitionsShownMax = 20_000
	topicsShownMax     = 10_000
	groupsShownMax     = 5_000
)

// collector converts a Snapshot to Prometheus metrics.
type collector struct {
	scrape longlock.Lock // one snapshot at a time
	source Source
	clock  clock.Clock
	descs  descs
	recent recent
}

// NewCollector returns the collector of a node's metrics, for a registry other than that of a Server.
func NewCollector(source Source, clk clock.Clock) prometheus.Collector {
	return newCollector(source, clk)
}

func newCollector(source Source, clk clock.Clock) *collector {
	return &collector{source: source, clock: clk, descs: descs{}, recent: recent{at: clk.Mono()}}
}

// descs caches metric descriptions by name, because they are expensive to create. A name always has
// the same labels.
type descs map[string]*prometheus.Desc

// Describe sends nothing, which makes this an unchecked collector. The set of metrics depends on
// the snapshot.
func (c *collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	c.scrape.Lock()
	defer c.scrape.Unlock()
	var s Snapshot
	c.source.Snapshot(&s)
	e := emitter{ch: ch, descs: c.descs}
	e.requests(s.Requests, c.recent.before())
	c.recent.note(c.clock.Mono(), s.Requests)
	e.node(&s)
	e.topics(&s)
	e.network(&s)
	e.replicas(&s)
	e.host(&s.Host)
	e.dirs(&s)
	e.cleaner(&s.Cleaner)
	e.controller(&s)
	e.groups(&s)
	e.shares(&s.Shares, s.ShareStalls)
	e.lag(s.Groups)
	e.tenants(s.Tenants)
	e.encryption(&s.Encryption)
	e.tier(s.Tier)
	e.storePath(s.StorePath)
	e.backup(&s.Backup)
	e.repair(&s.Repair)
	e.schemas(s.Schemas)
	e.moves(&s.Moves)
	e.waits(s.Waits)
	e.clients(&s.Clients)
}

// emitter sends metrics with constant values.
type emitter struct {
	ch    chan<- prometheus.Metric
	descs descs
}

// desc returns the cached description, creating it if necessary. labels holds alternating names and
// values.
func (e emitter) desc(name, help string, labels []string) *prometheus.Desc {
	d := e.descs[name]
	if d == nil {
		var names []string
		for i := 0; i+1 < len(labels); i += 2 {
			names = append(names, labels[i])
		}
		d = prometheus.NewDesc(name, help, names, nil)
		e.descs[name] = d
	}
	return d
}

func (e emitter) send(kind prometheus.ValueType, name, help string, v float64, labels ...string) {
	e.ch <- prometheus.MustNewConstMetric(e.desc(name, help, labels), kind, v, labelValues(labels)...)
}

func (e emitter) gauge(name, help string, v float64, labels ...string) {
	e.send(prometheus.GaugeValue, name, help, v, labels...)
}

func (e emitter) counter(name, help string, v uint64, labels ...string) {
	e.send(prometheus.CounterValue, name, help, float64(v), labels...)
}

func (e emitter) summary(name, help string, count uint64, sum float64, labels ...string) {
	e.ch <- prometheus.MustNewConstSummary(e.desc(name, help, labels), count, sum, nil, labelValues(labels)...)
}

func labelValues(labels []string) []string {
	values := make([]string, 0, len(labels)/2)
	for i := 1; i < len(labels); i += 2 {
		values = append(values, strings.ToValidUTF8(labels[i], "?"))
	}
	return values
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (e emitter) node(s *Snapshot) {
	e.gauge("kafka_server_kafkaserver_brokerstate", "Broker state: 1 is starting, 3 is running, 6 is shutting down.", float64(s.BrokerState))
	e.gauge("kafka_server_app_info", "Always 1. The label holds the Moldau version.", 1, "version", s.Version)
	e.gauge("kafka_server_brokermetadatametrics_last_applied_record_offset", "Offset of the last metadata record that the broker has applied.", float64(s.ImageOffset))
	e.counter("moldau_log_lines_dropped_total", "Log lines dropped because the log output was too slow.", s.LogLinesDropped)
}

const topicMetrics = "kafka_server_brokertopicmetrics_"

// topics exports each topic, and the total with an empty topic name, as Kafka does.
func (e emitter) topics(s *Snapshot) {
	topics := slices.Clone(s.Topics)
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	all := s.OtherTopics
	for _, t := range topics {
		all.MessagesIn += t.MessagesIn
		all.BytesIn += t.BytesIn
		all.BytesOut += t.BytesOut
		all.ProduceRequests += t.ProduceRequests
		all.Fetches += t.Fetches
	}
	if len(topics) > topicsShownMax {
		topics = topics[:topicsShownMax]
	}
	for _, t := range append(topics, all) {
		e.counter(topicMetrics+"messagesin_total", "Records written.", t.MessagesIn, "topic", t.Name)
		e.counter(topicMetrics+"bytesin_total", "Bytes received from producers.", t.BytesIn, "topic", t.Name)
		e.counter(topicMetrics+"bytesout_total", "Bytes sent to consumers.", t.BytesOut, "topic", t.Name)
		e.counter(topicMetrics+"totalproducerequests_total", "Produce requests, counted once per partition.", t.ProduceRequests, "topic", t.Name)
		e.counter(topicMetrics+"totalfetchrequests_total",
			"Fetch requests, counted once per partition that is not idle.", t.Fetches, "topic", t.Name)
	}
	e.counter(topicMetrics+"bytesrejected_total", "Bytes in rejected record batches.", s.BytesRejected)
	e.counter(topicMetrics+"failedproducerequests_total", "Failed Produce requests, counted once per partition.", s.FailedProduce)
	e.counter(topicMetrics+"failedfetchrequests_total", "Failed Fetch requests, counted once per partition.", s.FailedFetch)
}

func (e emitter) network(s *Snapshot) {
	for _, l := range s.Listeners {
		e.gauge("kafka_server_socket_server_metrics_connection_count", "Open connections.", float64(l.Connections), "listener", l.Name)
		e.counter("kafka_server_socket_server_metrics_connection_creation_total", "Connections accepted.", l.Accepted, "listener", l.Name)
		e.counter("kafka_server_socket_server_metrics_incoming_byte_total", "Bytes received.", l.BytesIn, "listener", l.Name)
		e.counter("kafka_server_socket_server_metrics_outgoing_byte_total", "Bytes sent.", l.BytesOut, "listener", l.Name)
		e.counter("moldau_connections_refused_total", "Connections closed because of a malformed or unsupported request.", l.Refused, "listener", l.Name)
		e.counter("moldau_connections_over_limit_total", "Connections closed because their address exceeded max.connections.per.ip or its connection rate quota.", l.OverHost, "listener", l.Name)
		e.send(prometheus.CounterValue, "moldau_acceptor_blocked_seconds_total", "Time that the listener was blocked by max.connections.", float64(l.BlockedNanos)/1e9, "listener", l.Name)
		e.send(prometheus.CounterValue, "moldau_acceptor_throttled_seconds_total", "Time that the listener was throttled by max.connection.creation.rate.", float64(l.ThrottledNanos)/1e9, "listener", l.Name)
	}
	for _, a := range s.Authentications {
		e.counter("kafka_server_socket_server_metrics_successful_authentication_total", "Successful SASL authentications and reauthentications.", a.Succeeded, "listener", a.Listener, "mechanism", a.Mechanism)
		e.counter("kafka_server_socket_server_metrics_failed_authentication_total", "Failed SASL authentications and reauthentications.", a.Failed, "listener", a.Listener, "mechanism", a.Mechanism)
	}
	e.gauge("moldau_delegation_tokens", "Delegation tokens in the metadata, including expired tokens that have not been removed yet.", float64(s.DelegationTokens))
	e.gauge("kafka_network_socketserver_memorypoolused", "Request memory in use, in bytes.", float64(s.MemoryUsed))
	e.gauge("kafka_network_socketserver_memorypoolavailable", "Request memory available, in bytes.", float64(s.MemoryMax-s.MemoryUsed))
	e.counter("moldau_requests_evicted_total", "Connections closed to free the memory of partially received requests.", s.MemoryEvicted)
	e.gauge("kafka_server_fetchsessioncache_numincrementalfetchsessions", "Number of incremental fetch sessions.", float64(s.FetchSessions))
}

func (e emitter) replicas(s *Snapshot) {
	var leaders, under, underMin, atMin, offline int
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if p.Offline {
			offline++
		}
		if p.Leader {
			leaders++
			under += int(boolValue(p.InSync < p.Replicas))
			underMin += int(boolValue(p.InSync < p.MinInSync))
			atMin += int(boolValue(p.InSync == p.MinInSync))
		}
	}
	const manager = "kafka_server_replicamanager_"
	e.gauge(manager+"partitioncount", "Number of replicas on this broker.", float64(len(s.Partitions)))
	e.gauge(manager+"leadercount", "Number of partitions that this broker leads.", float64(leaders))
	e.gauge(manager+"underreplicatedpartitions", "Number of partitions led by this broker that have an out-of-sync replica.", float64(under))
	e.gauge(manager+"underminisrpartitioncount", "Number of partitions led by this broker that have fewer in-sync replicas than min.insync.replicas.", float64(underMin))
	e.gauge(manager+"atminisrpartitioncount", "Number of partitions led by this broker that have exactly min.insync.replicas in-sync replicas.", float64(atMin))
	e.gauge(manager+"offlinereplicacount", "Number of replicas in offline log directories.", float64(offline))
	r := &s.Replication
	e.counter(manager+"isrshrinks_total", "ISR shrinks of partitions led by this broker.", r.Shrinks)
	e.counter(manager+"isrexpands_total", "ISR expansions of partitions led by this broker.", r.Expands)
	e.counter(manager+"failedisrupdates_total", "ISR updates that the controller rejected or did not respond to.", r.RefusedISRs)
	e.counter(topicMetrics+"replicationbytesin_total", "Record bytes fetched from leaders.", r.BytesIn)
	e.counter("moldau_replication_streamed_bytes_total", "Record bytes that leaders sent without a request.", r.BytesStreamed)
	e.counter(topicMetrics+"replicationbytesout_total", "Record bytes sent to followers.", r.BytesOut)
	const fetchers = "kafka_server_replicafetchermanager_"
	e.gauge(fetchers+"maxlag", "Maximum lag of a follower on this broker behind its leader's high watermark, in records.", float64(r.MaxLag), "clientid", "Replica")
	e.gauge(fetchers+"failedpartitionscount", "Number of followers on this broker that are backing off after a failure.", float64(r.FailedPartitions), "clientid", "Replica")
	e.counter("moldau_replication_corrupt_answers_total", "Fetch responses from leaders that contained corrupt records.", r.CorruptAnswers)
	e.gauge("moldau_replication_disconnected_leaders", "Number of leaders that this broker follows but is not connected to.", float64(r.DisconnectedLeaders))
	if len(s.Partitions) > partitionsShownMax {
		return
	}
	for i := range s.Partitions {
		if !s.Partitions[i].Offline { // the state of an offline log is unknown
			e.partition(&s.Partitions[i])
		}
	}
}

func (e emitter) partition(p *Partition) {
	labels := []string{"topic", p.Topic, "partition", strconv.Itoa(int(p.Partition))}
	e.gauge("kafka_log_log_size", "Size of the log in bytes.", float64(p.Bytes), labels...)
	e.gauge("kafka_log_log_logstartoffset", "Log start offset.", float64(p.LogStart), labels...)
	e.gauge("kafka_log_log_logendoffset", "Log end offset: the offset of the next record.", float64(p.LogEnd), labels...)
	e.gauge("kafka_log_log_numlogsegments", "Number of log segments.", float64(p.Segments), labels...)
	if !p.Leader {
		return
	}
	e.gauge("kafka_cluster_partition_replicascount", "Number of replicas.", float64(p.Replicas), labels...)
	e.gauge("kafka_cluster_partition_insyncreplicascount", "Number of in-sync replicas.", float64(p.InSync), labels...)
	e.gauge("kafka_cluster_partition_underreplicated", "1 if the partition has an out-of-sync replica, otherwise 0.", boolValue(p.InSync < p.Replicas), labels...)
	e.gauge("kafka_cluster_partition_underminisr", "1 if the partition has fewer in-sync replicas than min.insync.replicas, otherwise 0.", boolValue(p.InSync < p.MinInSync), labels...)
	e.gauge("kafka_cluster_partition_laststableoffsetlag", "Number of records that read_committed consumers cannot read until a transaction ends.", float64(p.HeldUp), labels...)
	e.gauge("moldau_partition_oldest_transaction_seconds", "Age of the oldest open transaction in seconds, or 0 if there is none.", p.OpenSeconds, labels...)
	e.gauge("kafka_cluster_partition_atminisr", "1 if the partition has exactly min.insync.replicas in-sync replicas, otherwise 0.", boolValue(p.InSync == p.MinInSync), labels...)
}

func (e emitter) dirs(s *Snapshot) {
	offline := 0
	for _, d := range s.Dirs {
		offline += int(boolValue(d.Offline))
		l := []string{"logdirectory", d.Path}
		e.gauge("kafka_log_logmanager_logdirectoryoffline", "1 if the log directory is offline, otherwise 0.", boolValue(d.Offline), l...)
		e.counter("moldau_disk_turns_total", "Write cycles of the log directory. Each cycle writes a group of queued appends.", d.Turns, l...)
		e.counter("moldau_disk_appends_total", "Appends written.", d.Appends, l...)
		e.counter("moldau_disk_appended_bytes_total", "Bytes appended.", d.AppendedBytes, l...)
		e.counter("moldau_disk_direct_syncs_total", "Segment files synced directly to acknowledge writes.", d.DirectSyncs, l...)
		e.counter("moldau_disk_journal_commits_total", "Journal commits.", d.JournalCommits, l...)
		e.counter("moldau_disk_journal_bytes_total", "Bytes written to the journal.", d.JournalBytes, l...)
		e.counter("moldau_disk_background_syncs_total", "Files synced in the background.", d.BackgroundSyncs, l...)
		e.gauge("moldau_disk_pending_bytes", "Bytes written but not yet durable.", float64(d.PendingBytes), l...)
		e.gauge("moldau_disk_tails", "Number of busy partitions that keep their newest records in memory.", float64(d.Tails), l...)
		e.counter("moldau_disk_tail_direct_bytes_total", "Bytes of busy partitions written to their segments without the page cache.", d.TailBytes, l...)
		e.gauge("moldau_disk_open_files", "Number of open segment files.", float64(d.OpenFiles), l...)
		e.gauge("moldau_disk_sync_running_ms", "Duration so far of the sync in progress, in milliseconds.", float64(d.SyncMillis), l...)
		e.gauge("moldau_disk_full", "1 if the log directory is out of space, otherwise 0.", boolValue(d.Full), l...)
	}
	e.gauge("kafka_log_logmanager_offlinelogdirectorycount", "Number of offline log directories.", float64(offline))
}

func (e emitter) cleaner(c *Cleaner) {
	const name, manager, percent = "kafka_log_logcleaner_", "kafka_log_logcleanermanager_", 100
	e.gauge(name+"cleaner_recopy_percent", "Percentage of the most recently compacted log that was retained.", percent*c.Recopied)
	e.gauge(name+"max_clean_time_secs", "Longest time taken to compact one log, in seconds.", c.MaxSeconds)
	e.gauge(name+"max_buffer_utilization_percent", "Highest utilization of a cleaner thread's key map in the last round, in percent.", percent*c.KeysUsed)
	e.gauge(name+"max_compaction_delay_secs", "Longest time by which compaction of a record has exceeded max.compaction.lag.ms, in seconds.", c.DelaySeconds)
	e.gauge(name+"deadthreadcount", "1 if the log cleaner has stopped, otherwise 0.", boolValue(c.Dead))
	e.gauge(manager+"max_dirty_percent", "Highest percentage of a log that is not compacted yet.", percent*c.MaxDirty)
	e.gauge(manager+"uncleanable_partitions_count", "Number of logs that cannot be compacted.", float64(c.Uncleanable))
	e.gauge(manager+"uncleanable_bytes", "Uncompacted bytes in logs that cannot be compacted.", float64(c.UncleanableBytes))
	e.gauge(manager+"time_since_last_run_ms", "Time since the log cleaner last checked the logs, in milliseconds.", float64(c.IdleMillis))
	e.counter("moldau_cleaner_logs_total", "Logs compacted.", c.Logs)
	e.counter("moldau_cleaner_read_bytes_total", "Bytes read by compaction.", c.BytesRead)
	e.counter("moldau_cleaner_kept_bytes_total", "Bytes retained by compaction.", c.BytesKept)
}

func (e emitter) controller(s *Snapshot) {
	c := &s.Controller
	const name = "kafka_controller_kafkacontroller_"
	e.gauge(name+"activecontrollercount", "1 if this node is the active controller, otherwise 0.", boolValue(c.Active))
	e.gauge(name+"activebrokercount", "Number of unfenced brokers.", float64(c.ActiveBrokers))
	e.gauge(name+"fencedbrokercount", "Number of fenced brokers.", float64(c.FencedBrokers))
	e.gauge(name+"globaltopiccount", "Number of topics in the cluster.", float64(c.Topics))
	e.gauge(name+"globalpartitioncount", "Number of partitions in the cluster.", float64(c.Partitions))
	e.gauge(name+"offlinepartitionscount", "Number of partitions without a leader.", float64(c.OfflinePartitions))
	e.gauge(name+"preferredreplicaimbalancecount", "Number of partitions not led by their preferred replica.", float64(c.PreferredAway))
	e.counter("kafka_controller_controllerstats_uncleanleaderelections_total", "Unclean leader elections.", c.UncleanElections)
	if s.Raft.State == "" {
		return
	}
	r := &s.Raft
	e.gauge("kafka_server_raftmetrics_current_state", "Always 1. The label holds this node's role in the metadata quorum.", 1, "state", r.State)
	e.gauge("kafka_server_raftmetrics_current_leader", "Node ID of the metadata quorum's leader, or -1 if there is none.", float64(r.Leader))
	e.gauge("kafka_server_raftmetrics_current_epoch", "Current epoch of the metadata quorum.", float64(r.Epoch))
	e.gauge("kafka_server_raftmetrics_high_watermark", "High watermark of the metadata log.", float64(r.HighWatermark))
	e.gauge("kafka_server_raftmetrics_log_end_offset", "Log end offset of the metadata log.", float64(r.LogEnd))
	e.gauge("kafka_server_raftmetrics_number_of_voters", "Number of voters in the metadata quorum.", float64(r.Voters))
}

func (e emitter) groups(s *Snapshot) {
	const name = "kafka_coordinator_group_groupmetadatamanager_"
	total := 0
	count := func(typ, state string, n int) {
		total += n
		e.gauge("moldau_groups", "Number of groups that this broker coordinates, by type and state.", float64(n), "type", typ, "state", state)
	}
	for _, g := range s.GroupsByType {
		count(g.Type, g.State, g.Count)
	}
	for _, g := range s.GroupsByState {
		count("classic", g.State, g.Count)
		e.gauge(name+"numgroups"+strings.ToLower(g.State), "Number of classic groups in state "+g.State+".", float64(g.Count))
	}
	e.gauge(name+"numgroups", "Number of groups that this broker coordinates.", float64(total))
	e.gauge(name+"numoffsets", "Number of committed offsets that this broker's coordinators hold.", float64(s.GroupOffsets))
}

// lag exports the lag of consumer groups.
func (e emitter) lag(all []Group) {
	groups := slices.Clone(all)
	slices.SortFunc(groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Seconds, a.Seconds), cmp.Compare(b.Records, a.Records), cmp.Compare(a.Name, b.Name))
	})
	for _, g := range groups[:min(len(groups), groupsShownMax)] {
		e.gauge("moldau_group_lag_records", "Consumer lag of a group that this broker coordinates, in records.", float64(g.Records), "group", g.Name)
		e.gauge("moldau_group_behind_seconds", "Consumer lag of a group that this broker coordinates, in seconds since its oldest unread record was written.", g.Seconds, "group", g.Name)
	}
}

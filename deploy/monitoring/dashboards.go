package monitoring

import (
	"encoding/json"
	"fmt"
	"strings"
)

// query is a PromQL expression of a panel. It yields one series for each label set.
type query struct {
	expr   string
	legend string
}

// panel is a graph or a single statistic.
type panel struct {
	title       string
	description string  // the description
	unit        string  // Grafana's unit ID
	stat        bool    // show a single number instead of a graph
	alarm       float64 // the number is red at or above this value
	least       float64 // the number is red below this value
	queries     []query
}

type dashboard struct {
	id, title, description string
	rows                   []row
}

type row struct {
	title  string
	panels []panel
}

// inCluster limits an expression to the cluster of the dashboard's selector. The selector is empty if the targets
// have no label cluster, and then matches them all.
func inCluster(expr string) string { return Scope(expr, `cluster="$cluster"`) }

// node is the label matcher for the dashboard's node selector.
const node = `instance=~"$instance"`

// dashboards returns all dashboards. Names that start with $ are Grafana variables.
func dashboards() []dashboard {
	return []dashboard{
		{"moldau-cluster", "Moldau / Cluster", "Cluster health and throughput.", []row{
			{"Health", []panel{
				{title: "Offline partitions", description: "Partitions without a leader. Clients cannot produce to them or consume from them.", unit: "short", stat: true, alarm: 1, queries: []query{{`max(kafka_controller_kafkacontroller_offlinepartitionscount)`, ""}}},
				{title: "Under-replicated partitions", description: "At least one replica of these partitions is out of sync. Another failure may make them unavailable for writes.", unit: "short", stat: true, alarm: 1, queries: []query{{`sum(kafka_server_replicamanager_underreplicatedpartitions)`, ""}}},
				{title: "Under min ISR partitions", description: "Partitions that reject writes with acks=all.", unit: "short", stat: true, alarm: 1, queries: []query{{`sum(kafka_server_replicamanager_underminisrpartitioncount)`, ""}}},
				{title: "Active controllers", description: "Exactly one controller must be active.", unit: "short", stat: true, least: 1, alarm: 2, queries: []query{{`sum(kafka_controller_kafkacontroller_activecontrollercount)`, ""}}},
				{title: "Active brokers", description: "Brokers that are registered and sending heartbeats.", unit: "short", stat: true, least: 1, queries: []query{{`max(kafka_controller_kafkacontroller_activebrokercount)`, ""}}},
				{title: "Offline log directories", description: "The replicas in these directories are offline.", unit: "short", stat: true, alarm: 1, queries: []query{{`sum(kafka_log_logmanager_offlinelogdirectorycount)`, ""}}},
			}},
			{"Throughput", []panel{
				{title: "Bytes in", unit: "Bps", queries: []query{{`sum by (instance) (rate(kafka_server_brokertopicmetrics_bytesin_total{topic=""}[$__rate_interval]))`, "{{instance}}"}}},
				{title: "Bytes out", unit: "Bps", queries: []query{{`sum by (instance) (rate(kafka_server_brokertopicmetrics_bytesout_total{topic=""}[$__rate_interval]))`, "{{instance}}"}}},
				{title: "Messages in", unit: "wps", queries: []query{{`sum by (instance) (rate(kafka_server_brokertopicmetrics_messagesin_total{topic=""}[$__rate_interval]))`, "{{instance}}"}}},
				{title: "Requests", unit: "reqps", queries: []query{{`sum by (instance) (rate(kafka_network_requestmetrics_requests_total[$__rate_interval]))`, "{{instance}}"}}},
			}},
		}},
		{"moldau-node", "Moldau / Node", "Request latency and resource usage of each node.", []row{
			{"Requests", []panel{
				{title: "Produce latency (p99)", description: "Time from the last byte of the request to the last byte of the response.", unit: "ms", queries: []query{{`kafka_network_requestmetrics_totaltimems{request="Produce",quantile="0.99",` + node + `}`, "{{instance}}"}}},
				{title: "Fetch latency (p99)", description: "Includes the time that consumers wait for records.", unit: "ms", queries: []query{{`kafka_network_requestmetrics_totaltimems{request="FetchConsumer",quantile="0.99",` + node + `}`, "{{instance}}"}}},
				{title: "Produce latency breakdown", description: "Mean time in the request queue, in local processing, and waiting for disks and replicas. Each node lists individual slow requests at /debug/slow.", unit: "ms", queries: []query{
					{`sum(rate(kafka_network_requestmetrics_requestqueuetimems_sum{request="Produce",` + node + `}[$__rate_interval])) / sum(rate(kafka_network_requestmetrics_requestqueuetimems_count{request="Produce",` + node + `}[$__rate_interval]))`, "request queue"},
					{`sum(rate(kafka_network_requestmetrics_localtimems_sum{request="Produce",` + node + `}[$__rate_interval])) / sum(rate(kafka_network_requestmetrics_localtimems_count{request="Produce",` + node + `}[$__rate_interval]))`, "local"},
					{`sum(rate(kafka_network_requestmetrics_remotetimems_sum{request="Produce",` + node + `}[$__rate_interval])) / sum(rate(kafka_network_requestmetrics_remotetimems_count{request="Produce",` + node + `}[$__rate_interval]))`, "remote (disks and replicas)"},
				}},
				{title: "Requests by type", unit: "reqps", queries: []query{{`sum by (request) (rate(kafka_network_requestmetrics_requests_total{` + node + `}[$__rate_interval]))`, "{{request}}"}}},
			}},
			{"Process", []panel{
				{title: "CPU usage (cores)", unit: "short", queries: []query{{`rate(process_cpu_seconds_total{` + node + `}[$__rate_interval])`, "{{instance}}"}}},
				{title: "Memory", unit: "bytes", queries: []query{{`process_resident_memory_bytes{` + node + `}`, "{{instance}}"}}},
				{title: "Connections", unit: "short", queries: []query{{`kafka_server_socket_server_metrics_connection_count{` + node + `}`, "{{instance}} {{listener}}"}}},
				{title: "Open files", unit: "short", queries: []query{{`process_open_fds{` + node + `}`, "{{instance}}"}}},
				{title: "Request memory in use", description: "New requests wait when this reaches the limit.", unit: "bytes", queries: []query{{`kafka_network_socketserver_memorypoolused{` + node + `}`, "{{instance}}"}}},
				{title: "Log events", description: "Log events by kind.", unit: "short", queries: []query{{`sum by (kind) (increase(moldau_events_total{` + node + `}[$__rate_interval]))`, "{{kind}}"}}},
			}},
		}},
		{"moldau-topics", "Moldau / Topics", "Throughput and size of the top ten topics, and log compaction.", []row{
			{"Throughput", []panel{
				{title: "Bytes in", unit: "Bps", queries: []query{{`topk(10, sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesin_total{topic!=""}[$__rate_interval])))`, "{{topic}}"}}},
				{title: "Bytes out", unit: "Bps", queries: []query{{`topk(10, sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesout_total{topic!=""}[$__rate_interval])))`, "{{topic}}"}}},
				{title: "Messages in", unit: "wps", queries: []query{{`topk(10, sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{topic!=""}[$__rate_interval])))`, "{{topic}}"}}},
				{title: "Size (all replicas)", unit: "bytes", queries: []query{{`topk(10, sum by (topic) (kafka_log_log_size))`, "{{topic}}"}}},
			}},
			{"Compaction", []panel{
				{title: "Log cleaner read rate", unit: "Bps", queries: []query{{`rate(moldau_cleaner_read_bytes_total[$__rate_interval])`, "{{instance}}"}}},
				{title: "Maximum dirty ratio", unit: "percent", queries: []query{{`kafka_log_logcleanermanager_max_dirty_percent`, "{{instance}}"}}},
			}},
		}},
		{"moldau-groups", "Moldau / Consumer groups", "Consumer group lag, reported by the group coordinators or by a console that monitors any Kafka cluster.", []row{
			{"Lag", []panel{
				{title: "Lag (time)", description: "Age of the oldest record that the group has not consumed.", unit: "s", queries: []query{{`topk(10, max by (group) (moldau_group_behind_seconds))`, "{{group}}"}}},
				{title: "Lag (messages)", unit: "short", queries: []query{{`topk(10, max by (group) (moldau_group_lag_records))`, "{{group}}"}}},
				{title: "Members", description: "Reported by the console.", unit: "short", queries: []query{{`topk(10, moldau_group_members)`, "{{group}}"}}},
				{title: "Groups by type and state", unit: "short", queries: []query{{`sum by (type, state) (moldau_groups)`, "{{type}} {{state}}"}}},
				{title: "Groups per coordinator", unit: "short", queries: []query{{`kafka_coordinator_group_groupmetadatamanager_numgroups`, "{{instance}}"}}},
			}},
			{"Share groups", []panel{
				{title: "Outcomes of deliveries", unit: "ops", queries: []query{{`sum by (outcome) (rate(moldau_share_deliveries_ended_total[$__rate_interval]))`, "{{outcome}}"}}},
				{title: "Records in flight", unit: "short", queries: []query{{`sum by (state) (moldau_share_records)`, "{{state}}"}}},
				{title: "Failed records", description: "Records that reached the delivery limit, and records that were written to dead-letter topics.", unit: "short", queries: []query{
					{`sum(increase(moldau_share_delivery_limit_reached_total[5m]))`, "delivery limit"}, {`sum(increase(moldau_share_dead_letters_total[5m]))`, "dead letters"}}},
			}},
		}},
		{"moldau-quorum-disk", "Moldau / Quorum and disk", "State of the metadata quorum, replication and disk syncs.", []row{
			{"Quorum", []panel{
				{title: "Leader epoch", description: "Increases with each controller election.", unit: "short", queries: []query{{`max(kafka_server_raftmetrics_current_epoch)`, ""}}},
				{title: "Metadata log high watermark", unit: "short", queries: []query{{`kafka_server_raftmetrics_high_watermark`, "{{instance}}"}}},
				{title: "ISR changes", description: "Frequent ISR shrinks and expansions indicate a slow disk or network.", unit: "short", queries: []query{
					{`increase(kafka_server_replicamanager_isrshrinks_total[5m])`, "{{instance}} shrinks"}, {`increase(kafka_server_replicamanager_isrexpands_total[5m])`, "{{instance}} expansions"}}},
				{title: "Maximum follower lag (messages)", unit: "short", queries: []query{{`max by (instance) (kafka_server_replicafetchermanager_maxlag)`, "{{instance}}"}}},
			}},
			{"Disk", []panel{
				{title: "Current fsync duration", description: "How long the running fsync has taken so far.", unit: "ms", queries: []query{{`moldau_disk_sync_running_ms`, "{{instance}} {{logdirectory}}"}}},
				{title: "Journal commits", unit: "ops", queries: []query{{`rate(moldau_disk_journal_commits_total[$__rate_interval])`, "{{instance}}"}}},
				{title: "Bytes awaiting fsync", unit: "bytes", queries: []query{{`moldau_disk_pending_bytes`, "{{instance}} {{logdirectory}}"}}},
				{title: "Bytes appended", unit: "Bps", queries: []query{{`rate(moldau_disk_appended_bytes_total[$__rate_interval])`, "{{instance}} {{logdirectory}}"}}},
			}},
		}},
		tierDashboard(),
		connectDashboard(),
		sqlDashboard(),
		mirrorsDashboard(),
		servicesDashboard(),
	}
}

// Expressions returns the PromQL expressions of all dashboards, keyed by dashboard and panel title,
// with Grafana's variables substituted for one cluster.
func Expressions(cluster string) map[string][]string {
	variables := strings.NewReplacer("$__rate_interval", "30s", "$instance", ".+", "$cluster", cluster)
	out := map[string][]string{}
	for _, d := range dashboards() {
		for _, r := range d.rows {
			for _, p := range r.panels {
				for _, q := range p.queries {
					name := d.title + ": " + p.title
					out[name] = append(out[name], variables.Replace(inCluster(q.expr)))
				}
			}
		}
	}
	return out
}

type object = map[string]any

// render returns the dashboard as JSON that Grafana can import.
func (d *dashboard) render() ([]byte, error) {
	const width, high, low = 24, 8, 4
	source := object{"type": "prometheus", "uid": "${datasource}"}
	var panels []object
	y, id := 0, 0
	next := func() int { id++; return id }
	for _, r := range d.rows {
		panels = append(panels, object{"id": next(), "type": "row", "title": r.title, "collapsed": false, "gridPos": object{"x": 0, "y": y, "w": width, "h": 1}, "panels": []any{}})
		y++
		x, tallest := 0, 0
		for _, p := range r.panels {
			w, h, kind := width/2, high, "timeseries"
			if p.stat {
				w, h, kind = width/6, low, "stat"
			}
			if x+w > width {
				x, y = 0, y+tallest
			}
			var targets []object
			for i, q := range p.queries {
				targets = append(targets, object{
					"refId": string(rune('A' + i)), "expr": inCluster(q.expr), "legendFormat": q.legend,
					"datasource": source, "editorMode": "code", "range": true,
				})
			}
			steps := []object{{"color": "green", "value": nil}}
			if p.least > 0 {
				steps = []object{{"color": "red", "value": nil}, {"color": "green", "value": p.least}}
			}
			if p.alarm > 0 {
				steps = append(steps, object{"color": "red", "value": p.alarm})
			}
			panels = append(panels, object{
				"id": next(), "type": kind, "title": p.title, "description": p.description, "datasource": source, "targets": targets,
				"gridPos":     object{"x": x, "y": y, "w": w, "h": h},
				"fieldConfig": object{"defaults": object{"unit": p.unit, "min": 0, "thresholds": object{"mode": "absolute", "steps": steps}}, "overrides": []any{}},
				"options":     options(kind),
			})
			x, tallest = x+w, h
		}
		y += tallest
	}
	variable := func(name, label, kind string, query any) object {
		return object{"name": name, "label": label, "type": kind, "query": query}
	}
	clusters := variable("cluster", "Cluster", "query", "label_values(up{"+allJobs()+"}, cluster)")
	clusters["datasource"], clusters["refresh"], clusters["sort"] = source, 2, 1
	nodes := inCluster("label_values(kafka_server_kafkaserver_brokerstate, instance)")
	instances := variable("instance", "Node", "query", nodes)
	instances["datasource"], instances["includeAll"], instances["multi"], instances["refresh"], instances["allValue"] = source, true, true, 2, ".+"
	instances["current"] = object{"text": "All", "value": "$__all"}
	text, err := json.MarshalIndent(object{
		"uid": d.id, "title": d.title, "description": d.description, "tags": []string{"moldau", "kafka"}, "timezone": "browser", "schemaVersion": 39, "editable": true,
		"refresh": "10s", "time": object{"from": "now-1h", "to": "now"}, "panels": panels, "annotations": object{"list": []any{}},
		"templating": object{"list": []object{
			variable("datasource", "Prometheus", "datasource", "prometheus"), clusters, instances,
		}},
	}, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("dashboard %s: %w", d.id, err)
	}
	return append(text, '\n'), nil
}

func options(kind string) object {
	if kind == "stat" {
		return object{"colorMode": "background", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "orientation": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "reduceOptions": object{"calcs": []string{"lastNotNull"}, "fields": "", "values": false}}
	}
	return object{"legend": object{"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []string{}}, "tooltip": object{"mode": "multi", "sort": "desc"}}
}

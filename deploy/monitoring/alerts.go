package monitoring

import (
	"fmt"
	"slices"
	"strings"
)

// alert is an alerting rule with its runbook text. Its expression keeps the label cluster in each aggregation
// and vector match, because one Prometheus server can monitor several clusters.
type alert struct {
	name, expr, wait, severity string
	summary                    string // a Prometheus template
	meaning, action            string
	// series and labels are the input series and the expected labels in the rule's test.
	series, labels string
}

// runbook returns the sentence that leads from an alert to a procedure of the runbook.
func runbook(section string) string {
	return " If that does not help, see the section " + section + " in docs/how-to/disaster-runbook.md."
}

func alerts() []alert {
	return append([]alert{
		{"MoldauPartitionsWithoutLeader",
			`max by (cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0`,
			"1m", "critical", "{{ $value }} partitions are offline",
			"These partitions have no leader, so clients cannot produce to them or consume from them. No replica that holds all acknowledged records is available.",
			"Run `moldau cluster status` to find the offline nodes, and start them. If a node is permanently lost, see the section Lost node in docs/how-to/recover-from-failures.md.",
			`kafka_controller_kafkacontroller_offlinepartitionscount{instance="a"}`, ""},
		{"MoldauBelowMinInsync", `sum by (cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0`,
			"1m", "critical", "{{ $value }} partitions are below min.insync.replicas",
			"These partitions have fewer in-sync replicas than min.insync.replicas, so they reject writes with acks=all. Consumers can still read.",
			"Start the offline nodes. If all nodes are running, check the disks and the network of the lagging followers.",
			`kafka_server_replicamanager_underminisrpartitioncount{instance="a"}`, ""},
		{"MoldauNoActiveController", `sum by (cluster) (kafka_controller_kafkacontroller_activecontrollercount) < 1`,
			"1m", "critical", "No controller is active",
			"Topics cannot be created or changed, and no partition leaders can be elected. Partitions that have a leader keep working.",
			"Make sure that a majority of the voters are running and can reach each other. Run `moldau cluster quorum` against each voter." + runbook("Lost majority"),
			"", ""},
		{"MoldauLogDirectoryFailed", `kafka_log_logmanager_offlinelogdirectorycount > 0`, "0m", "critical", "{{ $labels.instance }} has an offline log directory",
			"A write or fsync failed on the disk, and the node does not retry such failures. The replicas in the log directory are offline, and other nodes take over as leaders.",
			"Check the disk, and restart the node if the disk works again. Otherwise replace the disk or remove the directory from log.dirs. The node then replicates the missing data from the leaders. Keep the old disk until every partition has a leader.",
			`kafka_log_logmanager_offlinelogdirectorycount{instance="a"}`, `instance="a"`},
		{"MoldauCopiesOutOfSync",
			`sum by (cluster, instance) (kafka_server_replicamanager_underreplicatedpartitions) > 0`,
			"5m", "warning", "{{ $labels.instance }} leads {{ $value }} under-replicated partitions",
			"At least one replica of these partitions is out of sync. Another failure may make them unavailable for writes.",
			"Usually a node is down or restarting. If all nodes are running, a follower is lagging: compare their disks on the Quorum and disk dashboard.",
			`kafka_server_replicamanager_underreplicatedpartitions{instance="a"}`, `instance="a"`},
		{"MoldauDiskFull", `moldau_disk_full > 0`, "0m", "critical", "The disk of {{ $labels.logdirectory }} on {{ $labels.instance }} is full",
			"The node rejects writes to the partitions in this log directory until space is available. No acknowledged records are lost.",
			"Free disk space, or lower retention.ms or retention.bytes for the largest topics. The Topics dashboard shows their sizes." + runbook("Full disk"),
			`moldau_disk_full{instance="a",logdirectory="/data"}`, `instance="a" logdirectory="/data"`},
		{"MoldauSyncsHang", `moldau_disk_sync_running_ms > 1000`, "1m", "warning", "An fsync of {{ $labels.logdirectory }} on {{ $labels.instance }} has been running for {{ $value }} ms",
			"Acknowledgements are waiting for the disk. While the disk is stalled, the node transfers its partition leaderships to other nodes.",
			"Check the kernel log, and look for other processes that use the disk.",
			`moldau_disk_sync_running_ms{instance="a",logdirectory="/data"}`, `instance="a" logdirectory="/data"`},
		{"MoldauGroupBehind", `max by (cluster, group) (moldau_group_behind_seconds) > 600`,
			"5m", "warning", "Consumer group {{ $labels.group }} is {{ $value | humanizeDuration }} behind",
			"The oldest record that the consumer group has not consumed is more than ten minutes old. A group without consumers keeps lagging until its offsets expire.",
			"Open the group in the console to see whether it is catching up and which member is assigned the lagging partition. Delete the group if it is no longer needed.",
			`moldau_group_behind_seconds{group="g",instance="a"}`, `group="g"`},
		{"MoldauGroupsRebalancing",
			`sum by (cluster, instance) ` +
				`(moldau_groups{state=~"PreparingRebalance|CompletingRebalance|Assigning|Reconciling"}) > 0`,
			"15m", "warning", "{{ $labels.instance }} coordinates {{ $value }} rebalancing groups",
			"For 15 minutes, at least one group of this coordinator has been rebalancing at every check. Partitions that are changing owners are not consumed.",
			"Find the groups with `moldau group list`. `moldau group describe --members` shows which members have not reached their target. Look for consumers that restart repeatedly or exceed max.poll.interval.ms.",
			`moldau_groups{instance="a",type="consumer",state="Reconciling"}`, `instance="a"`},
		{"MoldauTenantStorage", `max by (cluster, tenant) (moldau_tenant_storage_used_ratio) > 0.9`,
			"1m", "warning", "Tenant {{ $labels.tenant }} uses over 90% of its storage limit",
			"The brokers reject writes to the tenant's topics with POLICY_VIOLATION when it reaches the limit. Its members can still read and delete.",
			"Run `moldau tenant usage`. Delete records or topics, lower their retention, or raise the limit with `moldau tenant update NAME --max-bytes SIZE`.",
			`moldau_tenant_storage_used_ratio{instance="a",tenant="t"}`, `tenant="t"`},
		{"MoldauEncryptionKeyUnavailable", `moldau_encryption_key_unavailable > 0 or increase(moldau_encryption_key_errors_total[5m]) > 0`, "2m", "critical", "{{ $labels.instance }} cannot use an encryption key",
			"The node cannot use the master key or store the key ring, or it cannot encrypt or decrypt some records. The data is intact, but clients may get KAFKA_STORAGE_ERROR.",
			"Run `moldau keys status`, and read the log events encryption-key-unavailable and log-read-failed. Check the key server or the key file.",
			`moldau_encryption_key_unavailable{instance="a"}`, `instance="a"`},
		{"MoldauEncryptionIncomplete", `max by (cluster) (moldau_encryption_incomplete) > 0`,
			"15m", "warning", "A change of the encryption keys is not complete",
			"Enabling encryption, a key rotation or shredding is waiting for some nodes. New records may be unencrypted, and the old master keys are still needed.",
			"Run `moldau keys status`. Start the nodes that it lists, or give them the master key.",
			`moldau_encryption_incomplete{instance="a"}`, ""},
		{"MoldauDeadLettersStuck", `sum by (cluster, instance) (moldau_share_records{state="archiving"}) > 0`,
			"10m", "warning", "{{ $value }} records on {{ $labels.instance }} are waiting for a dead-letter topic",
			"The broker cannot write the failed records of a share group to its dead-letter topic. The broker keeps trying, and the group's start offset does not advance.",
			"The log event dead-letters-failed names the group and the cause. The topic must exist and have errors.deadletterqueue.group.enable=true.",
			`moldau_share_records{instance="a",state="archiving"}`, `instance="a"`},
		{"MoldauNodeDown", `up{job="moldau"} == 0`, "1m", "critical", "{{ $labels.instance }} is unreachable",
			"Prometheus cannot scrape the node. " +
				"Either the node is down, or the scrape's address, certificate or token is wrong. " +
				"This alert also stands for the unreachable services on the same host.",
			"If the node is running, the page Status > Targets of Prometheus shows the error. " +
				"If it has exited, its log shows the reason." + runbook("All disks lost"),
			"", ""},
	}, slices.Concat(
		processAlerts(), hostAlerts(), backupAlerts(), repairAlerts(), schemaAlerts(), moveAlerts(), mirrorAlerts(),
		mirrorMakerAlerts(), tierAlerts(), credentialAlerts(), queueAlerts(), connectAlerts(), sqlAlerts(),
		balancerAlerts(),
	)...)
}

// rules returns the Prometheus rule file. It relies on JSON strings being valid YAML strings.
func rules() string {
	return "# Generated from deploy/monitoring/alerts.go. The alerts are described in docs/reference/alerts.md.\n" + ruleGroup("moldau", alerts())
}

// ruleGroup returns the content of a rule file with one group.
func ruleGroup(name string, all []alert) string {
	var b strings.Builder
	fmt.Fprintf(&b, "groups:\n  - name: %s\n    rules:\n", name)
	for _, a := range all {
		fmt.Fprintf(&b, "      - alert: %s\n        expr: %s\n        for: %s\n        labels:\n          severity: %s\n        annotations:\n          summary: %s\n          description: %s\n",
			a.name, a.expr, a.wait, a.severity, quoted(a.summary), quoted(a.meaning+" "+a.action))
	}
	return b.String()
}

// secondSeries has an additional input series and its values for the tests of some alerts.
var secondSeries = map[string][2]string{
	"MoldauStoreUnavailable":  {`moldau_store_up{instance="a"}`, "0x60"},
	"MoldauServiceDown":       {`up{instance="b",job="rest",optional="true"}`, "0x60"}, // must not fire
	"MoldauNodeCrashed":       {`process_start_time_seconds{instance="a"}`, "600x60"},
	"MoldauProcessRestarting": {`up{instance="a",job="sql"}`, "1x60"},
}

// ruleTests returns promtool tests that check that each alert fires, and that it does not fire
// early.
func ruleTests() string {
	var b strings.Builder
	b.WriteString("# Generated from deploy/monitoring/alerts.go. Run with: promtool test rules alerts_test.yml\nrule_files:\n  - alerts.yml\nevaluation_interval: 30s\ntests:\n")
	input := func(series, values string) {
		series = Scope(series, `cluster="x"`)
		fmt.Fprintf(&b, "      - series: %s\n        values: %s\n", quoted(series), quoted(values))
	}
	for _, a := range alerts() {
		series, value := a.series, "9999x60"
		switch a.name {
		case "MoldauNoActiveController":
			series, value = `kafka_controller_kafkacontroller_activecontrollercount{instance="a"}`, "0x60"
		case "MoldauConnectRecordsSkipped", "MoldauConnectDeadLetters", "MoldauTierObjectDamaged", "MoldauCorruptionFound", "MoldauSchemaViolations", "MoldauSQLQueryRetrying", "MoldauSQLRecordsSkipped", "MoldauServiceCrashed", "MoldauProcessRestarting":
			value = "0+1x60"
		case "MoldauShareDeadLetters":
			value = "0x30 1x30" // one dead letter
		case "MoldauTierUnconfirmedRemoval":
			value = "0x10 1x50" // one removal
		case "MoldauConnectSinkLag", "MoldauConnectRetainedWAL", "MoldauSQLQueryLag":
			value = "99999999999x60"
		case "MoldauServiceDown":
			value = "0x60"
		case "MoldauMirrorDown":
			value = "0 stale"
		case "MoldauStorePathFallback":
			value = "9999x35 stale 9999x23"
		case "MoldauNodeDown":
			series, value = `up{job="moldau",instance="a"}`, "0x60"
			a.labels = `instance="a" job="moldau"`
		}
		b.WriteString("  - interval: 30s\n    input_series:\n")
		input(series, value)
		if second, ok := secondSeries[a.name]; ok {
			input(second[0], second[1])
		}
		b.WriteString("    alert_rule_test:\n")
		if a.wait != "0m" {
			fmt.Fprintf(&b, "      - eval_time: 0m\n        alertname: %s\n", a.name)
		}
		fmt.Fprintf(&b, "      - eval_time: 20m\n        alertname: %s\n        exp_alerts:\n          - exp_labels:\n              severity: %s\n", a.name, a.severity)
		for _, l := range strings.Fields(`cluster="x" ` + a.labels) {
			name, text, _ := strings.Cut(l, "=")
			fmt.Fprintf(&b, "              %s: %s\n", name, text)
		}
		summary := strings.NewReplacer("{{ $value }}", strings.TrimSuffix(value, "x60"), "{{ $value | humanizeDuration }}", "2h 46m 39s", "{{ $labels.instance }}", "a", "{{ $labels.mirror }}", "m", "{{ $labels.flow }}", "f", "{{ $labels.topic }}", "t", "{{ $labels.logdirectory }}", "/data", "{{ $labels.group }}", "g", "{{ $labels.connector }}", "c", "{{ $labels.query }}", "q", "{{ $labels.tenant }}", "t", "{{ $labels.job }}", "sql", "{{ $labels.service }}", "sql").Replace(a.summary)
		fmt.Fprintf(&b, "            exp_annotations:\n              summary: %s\n              description: %s\n", quoted(summary), quoted(a.meaning+" "+a.action))
	}
	return b.String()
}

func quoted(s string) string { return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"` }

// manualIntro is the start of docs/reference/alerts.md. It uses ´ for backticks, which a raw string cannot contain.
const manualIntro = `# Alerts and dashboards

Generated from deploy/monitoring by ´make docs´. Do not edit.

Moldau includes Prometheus alerting rules, a scrape configuration and Grafana dashboards. Export them and start Prometheus:

´´´sh
moldau monitoring export monitoring
prometheus --config.file monitoring/prometheus/prometheus.yml
´´´

Then import the files in ´monitoring/grafana/´ into Grafana (Dashboards > New > Import).

The [metrics reference](metrics.md) lists the metrics that a node serves at ´/metrics´. Names that start with ´kafka_´ match those of the Prometheus JMX exporter,
so dashboards built for Apache Kafka also work. Group coordinators report consumer lag. The console reports the same lag metrics for any Kafka cluster.

## Profiles and slow requests

The console shows [charts, slow requests and flame graphs](../how-to/find-why-it-is-slow.md). Set ´moldau.pyroscope.url´ to
[push the profiles to Pyroscope](../how-to/profile-a-node.md#send-profiles-to-pyroscope) too.

A node's path [´/debug/slow´](../how-to/profile-a-node.md) lists the last 100 requests that took 250 ms or longer.
Each entry has the client's address and a breakdown of the time:

- Request queue: waiting to be processed.
- Local: processing on this node.
- Remote: waiting for disks, replicas or the controller.
- Response: waiting in the response queue, and sending the response.

The time that a fetch waits for records, or that a group member waits for a rebalance, does not count toward the threshold.

## Dashboards

Each dashboard shows the cluster that you select at its top.

| Dashboard | Description |
|---|---|
`

// manual returns the content of docs/reference/alerts.md.
func manual() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(manualIntro, "´", "`"))
	for _, d := range dashboards() {
		fmt.Fprintf(&b, "| %s | %s |\n", d.title, d.description)
	}
	b.WriteString("\n## Alerts\n")
	for _, a := range slices.Concat(alerts(), operatorAlerts()) {
		fmt.Fprintf(&b, "\n### %s\n\n- Condition: `%s`\n- Pending period: %s\n- Severity: %s\n\n%s\n\n**What to do:** %s\n", a.name, a.expr, a.wait, a.severity, a.meaning, a.action)
	}
	return b.String()
}

package monitoring

// connectAlerts returns the alerts for Connect workers.
func connectAlerts() []alert {
	const (
		task      = `connector="c",task="0"`
		connector = `connector="c"`
	)
	return []alert{
		{"MoldauConnectTaskFailed",
			`sum by (cluster, connector) (moldau_connect_task_status{status=~"failed|restarting"}) > 0`,
			"2m", "critical", "Connector {{ $labels.connector }} has {{ $value }} failed tasks",
			"A task has failed and has not recovered. It delivers no records, and its offsets do not advance.",
			"Run `moldau connector status NAME` to see the error. Fix the cause, or see docs/how-to/handle-connector-errors.md to skip the record.",
			`moldau_connect_task_status{` + task + `,status="failed"}`, connector},
		{"MoldauConnectorFailed", `max by (cluster, connector) (moldau_connect_connector_status{status="failed"}) > 0`,
			"2m", "critical", "Connector {{ $labels.connector }} cannot start its tasks",
			"The leader cannot generate the tasks for the connector's current configuration.",
			"Run `moldau connector status NAME` to see the error, and correct the configuration.",
			`moldau_connect_connector_status{connector="c",status="failed"}`, connector},
		{"MoldauConnectTaskRetrying", `sum by (cluster, connector) (moldau_connect_task_retrying) > 0`,
			"5m", "warning", "Connector {{ $labels.connector }} has {{ $value }} tasks that are retrying",
			"A task receives transient errors from its external system and makes no progress.",
			"Run `moldau connector status NAME` to see the error, and check the external system.",
			`moldau_connect_task_retrying{` + task + `}`, connector},
		{"MoldauConnectTaskStalled", `sum by (cluster, connector) (moldau_connect_task_stalled) > 0`,
			"5m", "critical", "Connector {{ $labels.connector }} has {{ $value }} tasks that make no progress",
			"A task waits for an external system that does not respond, or keeps losing its partitions before it can commit.",
			"Run `moldau connector status NAME` to see the reason, and check the external system. For a slow sink, see docs/how-to/run-connect.md.",
			`moldau_connect_task_stalled{` + task + `}`, connector},
		{"MoldauConnectTaskProblem", `sum by (cluster, connector) (moldau_connect_task_problems) > 0`,
			"5m", "warning", "Connector {{ $labels.connector }} reports {{ $value }} problems",
			"A task is running, but does not do all of its work. For example, it cannot capture one of its tables.",
			"Run `moldau connector status NAME` to see the problems and their causes.",
			`moldau_connect_task_problems{` + task + `}`, connector},
		{"MoldauConnectRecordsSkipped",
			`sum by (cluster, connector) (increase(moldau_connect_skipped_records_total{reason="error"}[10m])) > 0`,
			"0m", "warning", "Connector {{ $labels.connector }} skips failed records",
			"With errors.tolerance=all and no dead letter queue, the destination does not receive these records.",
			"Search the worker's log for `skipping a record`. For a sink, set errors.deadletterqueue.topic.name to keep the records.",
			`moldau_connect_skipped_records_total{` + task + `,reason="error"}`, connector},
		{"MoldauConnectDeadLetters",
			`sum by (cluster, connector) (increase(moldau_connect_dead_letters_total[10m])) > 0`,
			"0m", "warning", "Connector {{ $labels.connector }} writes dead letters",
			"The sink cannot convert or write some records, and stores them in its dead letter queue.",
			"Read the dead letter queue and fix the cause. Then redrive the records in the console.",
			`moldau_connect_dead_letters_total{` + task + `}`, connector},
		{"MoldauConnectSinkLag", `sum by (cluster, connector) (moldau_connect_sink_lag_records) > 100000`,
			"15m", "warning", "Sink {{ $labels.connector }} is more than 100,000 records behind",
			"The sink is slow, paused or failed. Retention can delete records before the sink reads them.",
			"Check the state of its tasks and the destination, or increase tasks.max. Raise the threshold for an S3 sink with a large flush.size.",
			`moldau_connect_sink_lag_records{connector="c",topic="t"}`, connector},
		{"MoldauConnectSourceLag", `max by (cluster, connector) (moldau_connect_source_lag_seconds) > 600`,
			"5m", "warning", "Source {{ $labels.connector }} is {{ $value | humanizeDuration }} behind",
			"The source reads changes more than ten minutes after they were made.",
			"Look for a large transaction in the database, and check the worker's CPU and its connection to the brokers.",
			`moldau_connect_source_lag_seconds{` + task + `}`, connector},
		{"MoldauConnectRetainedWAL", `max by (cluster, connector) (moldau_connect_retained_wal_bytes) > 10 * 1024^3`,
			"10m", "critical", "The replication slot of {{ $labels.connector }} retains more than 10 GiB of WAL",
			"PostgreSQL keeps the write-ahead log until the connector confirms it. The database stops when its disk is full.",
			"Restore the connector, or drop the slot if the connector is no longer needed. A paused or stopped connector does not report this metric, so also set max_slot_wal_keep_size.",
			`moldau_connect_retained_wal_bytes{` + task + `}`, connector},
		{"MoldauTableNearRetention", `max by (cluster, connector) (moldau_connect_table_near_retention) > 0`,
			"5m", "warning", "Retention may delete records before {{ $labels.connector }} has copied them",
			"The table of a topic lacks records that have used half of their retention.",
			"Raise the topic's retention until the table has caught up. `moldau table list` shows its state.",
			`moldau_connect_table_near_retention{connector="c",topic="t"}`, connector},
		{"MoldauTablesUnmanaged", `max by (cluster) (moldau_connect_table_manager_failures) > 0`,
			"5m", "warning", "Connect cannot start or stop the tables of topics",
			"The leader cannot read the topics' properties, or cannot change the connectors.",
			"Search the log of the leading worker for `cannot manage the tables of topics`.",
			`moldau_connect_table_manager_failures{instance="a"}`, ""},
	}
}

// connectDashboard returns the dashboard for Connect workers.
func connectDashboard() dashboard {
	const byConnector = "{{connector}}"
	rates := func(metric string) []query {
		return []query{{`sum by (connector) (` + perSecond(metric) + `)`, byConnector}}
	}
	byTable := func(metric string) []query { return []query{{`max by (table) (` + metric + `)`, "{{table}}"}} }
	return dashboard{"moldau-connect", "Moldau / Connect", "Task states, throughput, lag and errors of connectors.", []row{
		{"Health", []panel{
			{title: "Running tasks", unit: "short", stat: true, queries: []query{{`sum(moldau_connect_task_status{status="running"})`, ""}}},
			{title: "Failed tasks", description: "Includes restarted tasks that have not recovered yet.", unit: "short", stat: true, alarm: 1, queries: []query{{`sum(moldau_connect_task_status{status=~"failed|restarting"})`, ""}}},
			{title: "Retrying tasks", unit: "short", stat: true, alarm: 1, queries: []query{{`sum(moldau_connect_task_retrying)`, ""}}},
			{title: "Paused tasks", unit: "short", stat: true, queries: []query{{`sum(moldau_connect_task_status{status="paused"})`, ""}}},
			{title: "Failed connectors", unit: "short", stat: true, alarm: 1, queries: []query{{`sum(moldau_connect_connector_status{status="failed"})`, ""}}},
			{title: "Stopped connectors", unit: "short", stat: true, queries: []query{{`sum(moldau_connect_connector_status{status="stopped"})`, ""}}},
		}},
		{"Throughput and lag", []panel{
			{title: "Records", unit: "cps", queries: rates("moldau_connect_records_total")},
			{title: "Sink lag (messages)", description: "Offsets that the sink has not committed.", unit: "short", queries: []query{{`sum by (connector) (moldau_connect_sink_lag_records)`, byConnector}}},
			{title: "Source lag (time)", description: "Reported by change data capture.", unit: "s", queries: []query{{`max by (connector) (moldau_connect_source_lag_seconds)`, byConnector}}},
			{title: "Retained WAL", description: "Write-ahead log that PostgreSQL keeps for the replication slot.", unit: "bytes", queries: []query{{`max by (connector) (moldau_connect_retained_wal_bytes)`, byConnector}}},
		}},
		{"Iceberg tables", []panel{
			{title: "Rows", unit: "short", queries: byTable("moldau_connect_table_rows")},
			{title: "Size", unit: "bytes", queries: byTable("moldau_connect_table_bytes")},
			{title: "Data files", unit: "short", queries: byTable("moldau_connect_table_data_files")},
			{title: "Missing offsets", unit: "short", queries: byTable("moldau_connect_table_missing_offsets")},
		}},
		{"Errors", []panel{
			{title: "Skipped records", unit: "cps", queries: []query{{`sum by (connector, reason) (rate(moldau_connect_skipped_records_total[$__rate_interval]))`, "{{connector}} {{reason}}"}}},
			{title: "Dead letters", unit: "cps", queries: rates("moldau_connect_dead_letters_total")},
			{title: "Retries", unit: "cps", queries: rates("moldau_connect_retries_total")},
			{title: "Task failures", unit: "short", queries: []query{{`sum by (connector) (increase(moldau_connect_task_failures_total[$__rate_interval]))`, byConnector}}},
		}},
	}}
}

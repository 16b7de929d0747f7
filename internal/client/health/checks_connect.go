package health

import (
	"cmp"
	"strings"
)

func connectChecks() []check {
	return []check{
		{
			id: "connector-failed", severity: Broken, alerts: "MoldauConnectorFailed", page: "connectors", manual: "handle-connector-errors.md",
			when:   "A connector has failed.",
			remedy: "Correct its configuration, and restart it.",
			metric: "moldau_connect_connector_status",
			each:   where("status", []string{"failed"}, onConnector("restart", "Connector %s has failed.")),
		},
		{
			id: "task-failed", severity: Broken, alerts: "MoldauConnectTaskFailed", page: "connectors", manual: "handle-connector-errors.md",
			when:   "A task has failed, or is restarting after a failure.",
			remedy: "Fix the cause that 'moldau connector status' shows, and restart the connector.",
			metric: "moldau_connect_task_status",
			each:   where("status", []string{"failed", "restarting"}, onConnector("restart", "A task of connector %s has failed and delivers no records.")),
		},
		{
			id: "task-stalled", severity: Broken, alerts: "MoldauConnectTaskStalled", page: "connectors", manual: "monitor-connectors.md",
			when: "A task has made no progress for at least a minute, although it has not failed.",
			remedy: "The command shows the cause. A task that waits for its group after a host has failed recovers " +
				"automatically. Otherwise check the external system, and restart the connector.",
			metric: "moldau_connect_task_stalled",
			each:   onConnector("status", "A task of connector %s makes no progress."),
		},
		{
			id: "task-retrying", severity: Warning, alerts: "MoldauConnectTaskRetrying", page: "connectors", manual: "handle-connector-errors.md",
			when:   "A task has been retrying a call for five seconds.",
			remedy: "Restore the external system; the worker's log has the error. The task then continues. The command shows the status.",
			metric: "moldau_connect_task_retrying",
			each:   onConnector("status", "A task of connector %s keeps retrying and makes no progress."),
		},
		{
			id: "task-problem", severity: Warning, alerts: "MoldauConnectTaskProblem", page: "connectors", manual: "monitor-connectors.md",
			when:   "A running task reports a problem.",
			remedy: "Fix the problems that the command lists.",
			metric: "moldau_connect_task_problems",
			each:   onConnector("status", "A task of connector %s does not do all of its work."),
		},
		{
			id: "records-skipped", severity: Warning, alerts: "MoldauConnectRecordsSkipped", page: "connectors", manual: "handle-connector-errors.md",
			when:   "A task has recently dropped records after errors.",
			remedy: "Fix the cause in the worker's log, or set errors.deadletterqueue.topic.name. The command shows the configuration.",
			metric: "moldau_connect_skipped_records_total",
			each:   where("reason", []string{"error"}, onConnector("config", "Connector %s has skipped records after errors.")),
		},
		{
			id: "dead-letters", severity: Warning, alerts: "MoldauConnectDeadLetters", page: "connectors", manual: "handle-connector-errors.md",
			when:   "A task has recently written dead letters.",
			remedy: "Fix the cause, and redrive the records in the console. The command shows the name of the queue.",
			metric: "moldau_connect_dead_letters_total",
			each:   onConnector("config", "Connector %s has written records to its dead letter queue."),
		},
		{
			id: "sink-behind", severity: Warning, alerts: "MoldauConnectSinkLag", page: "connectors", manual: "monitor-connectors.md",
			when:   "A sink lags by more than 100,000 records in a topic.",
			remedy: "Check the destination, or increase tasks.max. The command shows the status.",
			metric: "moldau_connect_sink_lag_records",
			each:   onConnector("status", "Connector %s is more than 100,000 records behind."),
		},
		{
			id: "source-behind", severity: Warning, alerts: "MoldauConnectSourceLag", page: "connectors", manual: "monitor-connectors.md",
			when:   "A source lags by more than ten minutes.",
			remedy: "Look for a large transaction in the database, and check the worker's CPU. The command shows the status.",
			metric: "moldau_connect_source_lag_seconds",
			each:   onConnector("status", "Connector %s reads changes more than ten minutes late."),
		},
		{
			id: "wal-retained", severity: Broken, alerts: "MoldauConnectRetainedWAL", page: "connectors", manual: "capture-postgresql-changes.md",
			when:   "A replication slot retains more than 10 GiB.",
			remedy: "Restore the connector, or drop its slot. The command shows the status.",
			metric: "moldau_connect_retained_wal_bytes",
			each:   onConnector("status", "Connector %s makes PostgreSQL retain more than 10 GiB of write-ahead log."),
		},
	}
}

// onConnector returns a function that adds a finding. format receives the connector's name.
func onConnector(verb, format string) func(*evaluation, sample) {
	return func(e *evaluation, s sample) {
		name := s.Labels["connector"]
		if s.current() {
			e.add(name, e.command("connector "+verb+s.addressFlag("connect"), name), format, name).Detail = e.trace(name)
		}
	}
}

// trace returns the first line of a connector's error, if the user may read it.
func (e *evaluation) trace(connector string) string {
	status := e.Connectors[connector].Status
	trace := status.Connector.Trace
	for _, task := range status.Tasks {
		trace = cmp.Or(trace, task.Trace)
	}
	line, _, _ := strings.Cut(trace, "\n")
	return line
}

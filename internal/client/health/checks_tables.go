package health

// catalogMetric is the metric of a Connect worker that can write the tables of topics.
const catalogMetric = "moldau_connect_table_catalog"

func tableChecks() []check {
	const manual = "query-a-topic-as-an-iceberg-table.md"
	return []check{
		{
			id: "table-unwritten", severity: Warning, manual: manual,
			when:   "A topic has moldau.table.enable=true, but no Connect worker reports a warehouse.",
			remedy: "Set moldau.tables.warehouse on each Connect worker, and restart the workers.",
			run: func(e *evaluation) {
				for _, topic := range e.UnwrittenTables {
					e.add(topic, e.command("topic describe", topic), "No worker writes the table of topic %s.", topic)
				}
			},
		},
		{
			id: "table-near-retention", severity: Warning, alerts: "MoldauTableNearRetention", page: "connectors",
			when:   "A topic's table lacks records that have used half of their retention.",
			remedy: "Raise the topic's retention until the table has caught up. The command shows the task's status.",
			metric: "moldau_connect_table_near_retention", manual: manual,
			each: onConnector("status", "Retention may delete records before connector %s has copied them."),
		},
		{
			id: "tables-unmanaged", severity: Warning, alerts: "MoldauTablesUnmanaged", manual: manual,
			when:   "Connect's leader keeps failing to update the connectors of topic tables.",
			remedy: "Fix the cause that the worker has logged with 'cannot manage the tables of topics'.",
			metric: "moldau_connect_table_manager_failures",
			each: func(e *evaluation, s sample) {
				command := e.command("table list" + s.addressFlag("connect"))
				e.add("connect", command, "The %s cannot start or stop the tables of topics.", s.origin())
			},
		},
	}
}

// MayHaveCatalog reports whether a worker has a warehouse, or whether the reports cannot tell.
func (f *Facts) MayHaveCatalog() bool {
	for _, s := range f.Services() {
		if s.Kind != "connect" {
			continue
		}
		if s.Incomplete != "" || s.Unready != "" || s.Down() {
			return true
		}
		for _, sample := range s.Samples {
			if sample.Name == catalogMetric {
				return true
			}
		}
	}
	for _, b := range f.Brokers {
		if b.Report == nil {
			return true
		}
	}
	return false
}

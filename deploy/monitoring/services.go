package monitoring

// graph returns a panel with one query.
func graph(title, unit, expr, legend string) panel {
	return panel{title: title, unit: unit, queries: []query{{expr, legend}}}
}

// problems returns a number that is red unless it is zero.
func problems(title, expr string) panel {
	return panel{title: title, unit: "short", stat: true, alarm: 1, queries: []query{{expr, ""}}}
}

func perSecond(metric string) string { return "rate(" + metric + "[$__rate_interval])" }

// servicesDashboard returns the dashboard for all processes, and for the services without their own dashboard.
func servicesDashboard() dashboard {
	const byProcess, byInstance = "{{job}} {{instance}}", "{{instance}}"
	all := `{cluster=~"$cluster|",` + allJobs(operatorJob) + "}" // the operator belongs to no cluster
	return dashboard{"moldau-services", "Moldau / Services", "State, resources and HTTP requests of all processes, and the Schema Registry, the REST Proxy and the balancer.", []row{
		{"Processes", []panel{
			problems("Nodes down", `sum(1 - up{job="moldau"})`),
			problems("Services down", `sum(1 - up{`+serviceJobs()+`,optional!="true"}) or vector(0)`),
			problems("Services not ready", `sum(moldau_service_unready)`),
			problems("Reduced scrapes", `sum(moldau_scrape_reduced)`),
			graph("Running instances", "short", `sum by (job) (up`+all+`)`, "{{job}}"),
			graph("Restarts", "short", `changes(process_start_time_seconds`+all+`[15m])`, byProcess),
			graph("CPU", "percentunit", perSecond("process_cpu_seconds_total"+all), byProcess),
			graph("Memory", "bytes", `process_resident_memory_bytes`+all, byProcess),
		}},
		{"Requests", []panel{
			graph("Requests", "reqps", `sum by (job, route) (`+perSecond("moldau_http_request_duration_seconds_count")+`)`, "{{job}} {{route}}"),
			graph("Latency (p99)", "s", `histogram_quantile(0.99, sum by (job, le) (`+perSecond("moldau_http_request_duration_seconds_bucket")+`))`, "{{job}}"),
			graph("Responses by status", "reqps", `sum by (job, status) (`+perSecond("moldau_http_request_duration_seconds_count")+`)`, "{{job}} {{status}}"),
		}},
		{"Schema Registry", []panel{graph("Schema versions", "short", `moldau_registry_versions`, byInstance)}},
		{"REST Proxy", []panel{
			{title: "Proxied records", unit: "cps", queries: []query{
				{`sum(` + perSecond("moldau_rest_records_produced_total") + `)`, "produced"},
				{`sum(` + perSecond("moldau_rest_records_failed_total") + `)`, "failed"},
				{`sum(` + perSecond("moldau_rest_records_consumed_total") + `)`, "consumed"},
			}},
			graph("Consumer instances", "short", `moldau_rest_consumers`, byInstance),
		}},
		{"Balancer", []panel{
			graph("Findings", "short", `max by (kind) (moldau_balancer_finding)`, "{{kind}}"),
			graph("Bytes left to move", "bytes", `max(moldau_balancer_bytes_remaining)`, "bytes"),
		}},
	}}
}

func sqlDashboard() dashboard {
	byQuery := func(title, unit, expr string) panel {
		return graph(title, unit, `sum by (query) (`+expr+`)`, "{{query}}")
	}
	return dashboard{"moldau-sql", "Moldau / SQL", "States, throughput, lag and errors of SQL queries.", []row{
		{"Health", []panel{
			{title: "Persistent queries", unit: "short", stat: true, queries: []query{{`max(moldau_sql_persistent_queries)`, ""}}},
			problems("Failed queries", `sum(max by (query) (moldau_sql_query_failed))`),
			problems("Degraded servers", `sum(moldau_sql_degraded)`),
		}},
		{"Queries", []panel{
			byQuery("Records", "cps", perSecond("moldau_sql_query_processed_records_total")),
			byQuery("Lag (messages)", "short", "moldau_sql_query_lag_records"),
			byQuery("Record errors", "cps", perSecond("moldau_sql_query_processing_errors_total")),
			byQuery("Restarts and retries", "short", "increase(moldau_sql_query_failures_total[$__rate_interval])"),
		}},
	}}
}

func mirrorsDashboard() dashboard {
	rowOf := func(title, prefix, label string) row {
		name := "{{" + label + "}}"
		return row{title, []panel{
			graph(title+" lag (time)", "s", `max by (`+label+`) (`+prefix+`lag_seconds)`, name),
			graph(title+" partitions", "short", `sum by (`+label+`, state) (`+prefix+`partitions)`, name+" {{state}}"),
			graph(title+" problems", "short", `max by (`+label+`) (`+prefix+`problems)`, name),
		}}
	}
	return dashboard{"moldau-mirrors", "Moldau / Mirrors", "Lag, partition states and problems of mirrors and MirrorMaker flows.", []row{
		rowOf("Mirror", "moldau_mirror_", "mirror"), rowOf("MirrorMaker", "moldau_mirrormaker_", "flow"),
	}}
}

package monitoring

// sqlAlerts returns the alerts for SQL servers.
func sqlAlerts() []alert {
	const query = `query="q"`
	return []alert{
		{"MoldauSQLQueryFailed", `max by (cluster, query) (moldau_sql_query_failed) > 0`,
			"2m", "critical", "SQL query {{ $labels.query }} has failed",
			"A persistent query has failed on at least one server, and its restarts fail too.",
			"Run `EXPLAIN` with the query's ID to see its errors, and fix the cause. The query then resumes at its last commit.",
			`moldau_sql_query_failed{` + query + `}`, query},
		{"MoldauSQLQueryOwnerDenied", `max by (cluster, query) (moldau_sql_query_owner_denied) > 0`,
			"2m", "critical",
			"SQL query {{ $labels.query }} is paused for its owner",
			"The owner of a persistent query has lost access to one of its topics, or has been removed.",
			"Run `EXPLAIN` with the query's ID to see the cause. " +
				"Then change the owner with `ALTER QUERY`, restore the access, or terminate the query.",
			`moldau_sql_query_owner_denied{` + query + `}`, query},
		{"MoldauSQLQueryRetrying", `sum by (cluster, query) (increase(moldau_sql_query_failures_total[5m])) > 3`,
			"5m", "warning", "SQL query {{ $labels.query }} keeps retrying",
			"A persistent query repeatedly restarts or retries, for example because a topic or the schema registry is unavailable.",
			"Run `EXPLAIN` with the query's ID to see its errors.",
			`moldau_sql_query_failures_total{` + query + `}`, query},
		{"MoldauSQLRecordsSkipped",
			`sum by (cluster, query) (increase(moldau_sql_query_processing_errors_total[10m])) > 0`,
			"0m", "warning", "SQL query {{ $labels.query }} cannot process some records",
			"The query skips records that it cannot decode or encode, and an expression that fails yields NULL.",
			"Run `EXPLAIN` with the query's ID, or read the processing log. See docs/how-to/run-sql.md.",
			`moldau_sql_query_processing_errors_total{` + query + `}`, query},
		{"MoldauSQLQueryLag", `sum by (cluster, query) (moldau_sql_query_lag_records) > 100000`,
			"15m", "warning", "SQL query {{ $labels.query }} is more than 100,000 records behind",
			"The query processes records more slowly than they arrive. Retention can delete records before the query reads them.",
			"Check the CPU of the SQL servers. A query uses one core per server, so add servers, up to the number of partitions.",
			`moldau_sql_query_lag_records{` + query + `}`, query},
		{"MoldauSQLServerDegraded", `moldau_sql_degraded > 0`, "1m", "critical", "SQL server {{ $labels.instance }} does not follow the command topic",
			"The server cannot apply a command, usually because a newer release wrote it. Its queries keep running, but it rejects changes and its catalog is outdated.",
			"The server's log names the command and the cause. Upgrade the server to the release of the other servers.",
			`moldau_sql_degraded{instance="a"}`, `instance="a"`},
	}
}

package health

import (
	"strings"
)

func sqlChecks() []check {
	return []check{
		{
			id: "query-failed", severity: Broken, alerts: "MoldauSQLQueryFailed", page: "sql", manual: "run-sql.md#find-out-why-a-query-fails",
			when:   "A persistent query has failed and has not recovered.",
			remedy: "The command shows the error, and how the query can continue.",
			metric: "moldau_sql_query_failed",
			each:   onQuery("Query %s has failed."),
		},
		{
			id: "query-owner-denied", severity: Broken, alerts: "MoldauSQLQueryOwnerDenied", page: "sql",
			manual: "run-sql.md#owners-of-queries",
			when:   "A persistent query is paused, because its owner has lost access or has been removed.",
			remedy: "Give the query to another user, restore the access, or terminate the query. " +
				"The command shows the cause.",
			metric: "moldau_sql_query_owner_denied",
			each:   onQuery("Query %s is paused, because its owner has no access."),
		},
		{
			id: "query-unowned", severity: Broken, page: "sql", manual: "run-sql.md#owners-of-queries",
			when:   "A server authenticates its callers, but a persistent query has no owner.",
			remedy: "Give the query an owner. The command shows the statement.",
			metric: "moldau_sql_query_unowned",
			each:   onQuery("Query %s has no owner, so it continues after its creator has lost access."),
		},
		{
			id: "query-retrying", severity: Warning, alerts: "MoldauSQLQueryRetrying", page: "sql", manual: "run-sql.md#find-out-why-a-query-fails",
			when:   "A query has recently restarted or retried.",
			remedy: "Fix the errors that the command shows. The query then continues.",
			metric: "moldau_sql_query_failures_total",
			each:   onQuery("Query %s has recently restarted or retried after an error."),
		},
		{
			id: "query-skipping", severity: Warning, alerts: "MoldauSQLRecordsSkipped", page: "sql", manual: "run-sql.md#find-out-why-a-query-fails",
			when:   "A query has recently failed to process records.",
			remedy: "Correct the producer or the query. The command shows the errors.",
			metric: "moldau_sql_query_processing_errors_total",
			each:   onQuery("Query %s could not process some records."),
		},
		{
			id: "query-late", severity: Warning, page: "sql", manual: "run-sql.md#find-out-why-a-query-fails",
			when: "A query has recently received late records, or had some when its tasks last started.",
			remedy: "Correct the producer's clock or delay, or lengthen the grace period. " +
				"A dead letter topic keeps late records. The command shows the last ones.",
			metric: "moldau_sql_query_late_records_total",
			each:   onQuery("Query %s has received late records, which are missing from its results."),
		},
		{
			id: "query-nonstandard", severity: Risk, page: "sql",
			manual: "run-sql.md#move-a-query-to-the-standard-rules",
			when:   "The results of a persistent query can differ from those of the standard rules.",
			remedy: "The command shows the differences, " +
				"and the statements that replace the query without repeating its output.",
			metric: "moldau_sql_query_nonstandard",
			each:   onQuery("The results of query %s can differ from those of standard SQL."),
		},
		{
			id: "query-behind", severity: Warning, alerts: "MoldauSQLQueryLag", page: "sql", manual: "run-sql.md#run-several-servers",
			when:   "A query lags by more than 100,000 records on a server.",
			remedy: "Add SQL servers, up to the number of partitions. The command describes the query.",
			metric: "moldau_sql_query_lag_records",
			each:   onQuery("Query %s is more than 100,000 records behind."),
		},
		{
			id: "sql-degraded", severity: Broken, alerts: "MoldauSQLServerDegraded", page: "sql", manual: "run-sql.md#run-several-servers",
			when:   "A SQL server cannot apply a command.",
			remedy: "Upgrade the server to the release of the other servers. Then check again.",
			metric: "moldau_sql_degraded",
			each:   sqlDegraded,
		},
	}
}

// onQuery returns a function that adds a finding. format receives the query's ID.
func onQuery(format string) func(*evaluation, sample) {
	return func(e *evaluation, s sample) {
		name := s.Labels["query"]
		statement := "EXPLAIN `" + strings.ReplaceAll(name, "`", "``") + "`;"
		if s.current() {
			e.add(name, e.command("sql -e "+quote(statement)+s.addressFlag("sql")), format, name)
		}
	}
}

func sqlDegraded(e *evaluation, s sample) {
	e.add("", e.command("doctor"), "The %s cannot apply a command, so it rejects changes.", s.origin())
}

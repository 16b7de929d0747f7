package monitoring

func schemaAlerts() []alert {
	const manual = " See docs/how-to/validate-schemas.md."
	return []alert{
		{"MoldauSchemaViolations", `increase(moldau_schema_violations_total{outcome="rejected"}[15m]) > 0`, "1m", "warning",
			"Topic {{ $labels.topic }} rejects records that fail schema validation",
			"A producer sends invalid records. The valid records in the same batches are rejected too.",
			"The metric moldau_schema_client_violations_total and the topic's page in the console name the clients." + manual,
			`moldau_schema_violations_total{instance="a",outcome="rejected",topic="t"}`, `instance="a" outcome="rejected" topic="t"`},
		{"MoldauSchemaLookupsFailing", `moldau_schema_lookups_failing > 0`, "2m", "critical",
			"{{ $labels.instance }} cannot look up schemas",
			"Producers cannot write records with a schema that the broker does not know yet.",
			"The log event schema-lookups-failing has the cause." + manual,
			`moldau_schema_lookups_failing{instance="a"}`, `instance="a"`},
	}
}

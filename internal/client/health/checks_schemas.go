package health

func schemaChecks() []check {
	return []check{
		{
			id: "schema-lookups-failing", severity: Broken, alerts: "MoldauSchemaLookupsFailing", page: "topics", manual: "validate-schemas.md#registry-outages",
			when:   "A broker cannot look up the schemas of a topic with schema validation.",
			remedy: "Fix the cause in the log event schema-lookups-failing. The command makes the topic accept all records until then.",
			metric: "moldau_schema_lookups_failing",
			each:   schemaLookupsFailing,
		},
		{
			id: "schema-violations", severity: Warning, alerts: "MoldauSchemaViolations", page: "topics", manual: "validate-schemas.md#find-the-violations",
			when:   "Schema validation has recently rejected records.",
			remedy: "Fix the producers that the topic's Validation tab in the console lists, or register their schemas. The command lists the subjects.",
			metric: "moldau_schema_violations_total",
			each:   schemaViolations,
		},
	}
}

func schemaLookupsFailing(e *evaluation, s sample) {
	topic := s.Labels["topic"]
	e.add(topic, e.command("topic alter -c moldau.schema.validation.mode=count", topic), "Broker %s cannot look up new schemas for topic %s.", s.broker, topic)
}

func schemaViolations(e *evaluation, s sample) {
	if topic := s.Labels["topic"]; s.recent() && s.Labels["outcome"] != "accepted" {
		e.add(topic, e.command("schema list"), "Topic %s has rejected records that fail schema validation.", topic)
	}
}

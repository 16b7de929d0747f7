package logevents

func schemaEvents() []Event {
	return []Event{
		{
			Name:    "schema-lookups-failing",
			Level:   "WARN",
			Meaning: "The broker cannot look up the schemas of a validated topic. Known schemas pass, and batches with other schemas receive a retriable error.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "error"}},
			Action:  "Fix the cause in `error`. To accept all records until then, set `moldau.schema.validation.mode=count` on the topic.",
		},
		{
			Name:    "schema-lookups-resumed",
			Level:   "INFO",
			Meaning: "The broker can look up the schemas of a topic again.",
			Attrs:   []Attr{{Key: "topic"}},
			Action:  "None.",
		},
	}
}

package config

import (
	"fmt"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

func schemaEntries() []Entry {
	topic := func(name string, t Type, def string, valid Check, doc string) Entry {
		return Entry{Name: name, Type: t, Scope: ScopeTopic, Default: value(def), Valid: valid, Dynamic: Cluster, Importance: Medium, Doc: doc}
	}
	broker := func(name string, t Type, doc string) Entry {
		return Entry{Name: name, Type: t, Scope: ScopeBroker, Importance: Low, Sensitive: t == Password, Doc: doc}
	}
	strategies := oneOf{schemaapi.TopicName, schemaapi.RecordName, schemaapi.TopicRecordName}
	entries := []Entry{
		topic(schemaapi.KeyProperty, Boolean, "false", nil, "Whether each key must have the ID of a schema that is registered under its subject. Null keys pass."),
		topic(schemaapi.ValueProperty, Boolean, "false", nil, "Whether each value must have the ID of a schema that is registered under its subject. Null values pass."),
		topic(schemaapi.KeyStrategyProperty, String, schemaapi.TopicName, strategies, "How schema validation derives the subject of a key."),
		topic(schemaapi.ValueStrategyProperty, String, schemaapi.TopicName, strategies, "How schema validation derives the subject of a value."),
		topic(schemaapi.ContextProperty, String, "default", oneOf{"default"}, "The schema context in which validation looks up subjects. Only the default context is supported."),
		topic(schemaapi.PayloadProperty, Boolean, "false", nil, "Whether validated keys and values must also be valid Avro, Protobuf or JSON for their schemas."),
		topic(schemaapi.ModeProperty, String, schemaapi.Reject, oneOf{schemaapi.Reject, schemaapi.Count, schemaapi.CountPayload},
			"What schema validation does with invalid records. With reject, their batch fails. With count, they are accepted and counted. With count-payload, invalid IDs are rejected, and payloads are checked and counted."),
		{Name: "moldau.schema.registry.topic", Type: String, Scope: ScopeBroker, Default: value("_schemas"), Importance: Low,
			Doc: "The kafkastore.topic of this cluster's Schema Registry. Schema validation reads it unless confluent.schema.registry.url is set."},
		broker("confluent.schema.registry.url", String, "The comma-separated URLs of the registry for schema validation. Only a registry that stores its schemas outside this cluster needs it."),
		broker("confluent.basic.auth.credentials.source", String, "The source of the password for confluent.schema.registry.url: URL or USER_INFO. By default, confluent.basic.auth.user.info applies if it is set."),
		broker("confluent.basic.auth.user.info", Password, "The credentials for confluent.schema.registry.url, as user:password."),
		broker("confluent.bearer.auth.token", Password, "The bearer token for confluent.schema.registry.url."),
	}
	for _, name := range []string{"ssl.truststore.location", "ssl.truststore.type", "ssl.keystore.location", "ssl.keystore.type"} {
		entries = append(entries, broker("confluent."+name, String, "Like "+name+", for confluent.schema.registry.url."))
	}
	for _, name := range []string{"ssl.truststore.password", "ssl.keystore.password", "ssl.key.password"} {
		entries = append(entries, broker("confluent."+name, Password, "Like "+name+", for confluent.schema.registry.url."))
	}
	return entries
}

// ResolveSchemaPolicy returns the schema validation of a topic, or nil if it is disabled.
func ResolveSchemaPolicy(l Layers) *schemaapi.Policy {
	r := reader{layers: &l}
	strategy := func(enabled, name string) string {
		if !r.value(enabled).Bool {
			return ""
		}
		return r.value(name).Text
	}
	key := strategy(schemaapi.KeyProperty, schemaapi.KeyStrategyProperty)
	value := strategy(schemaapi.ValueProperty, schemaapi.ValueStrategyProperty)
	if key == "" && value == "" {
		return nil
	}
	mode := r.value(schemaapi.ModeProperty).Text
	payload := r.value(schemaapi.PayloadProperty).Bool || mode == schemaapi.CountPayload
	return &schemaapi.Policy{Key: key, Value: value, Payload: payload, Mode: mode}
}

// schemaProblem explains why a topic's schema validation would not work, or returns "".
func schemaProblem(l Layers, t *Topic) string {
	_, key := get(l.Topic, schemaapi.KeyProperty)
	_, value := get(l.Topic, schemaapi.ValueProperty)
	r := reader{layers: &l}
	switch {
	case !key && !value && r.value(schemaapi.PayloadProperty).Bool:
		return fmt.Sprintf("%s=true has no effect alone: also set %s or %s", schemaapi.PayloadProperty, schemaapi.ValueProperty, schemaapi.KeyProperty)
	case t.DeadLetterQueue && ResolveSchemaPolicy(l) != nil:
		return "a topic with errors.deadletterqueue.group.enable=true must accept all records, so it cannot use schema validation"
	}
	return ""
}

// unsetSchemaEntry reports whether e is a property of schema validation that the topic does not set. Such
// a property is described only by name, because tools copy whole descriptions to Apache Kafka.
func (l *Layers) unsetSchemaEntry(e *Entry) bool {
	return schemaapi.IsProperty(e.Name) && len(l.synonyms(e)) == 0
}

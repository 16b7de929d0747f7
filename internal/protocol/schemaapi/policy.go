package schemaapi

import "slices"

// The topic properties.
const (
	KeyProperty           = "confluent.key.schema.validation"
	ValueProperty         = "confluent.value.schema.validation"
	KeyStrategyProperty   = "confluent.key.subject.name.strategy"
	ValueStrategyProperty = "confluent.value.subject.name.strategy"
	PayloadProperty       = "moldau.schema.validate.payload"
	ModeProperty          = "moldau.schema.validation.mode"
)

// Properties returns the names of the topic properties.
func Properties() []string {
	return []string{KeyProperty, ValueProperty, KeyStrategyProperty, ValueStrategyProperty, PayloadProperty, ModeProperty}
}

// ContextProperty is Confluent Cloud's name of the schema context. Only its default is accepted, which
// has no effect, so mirrors need not copy it.
const ContextProperty = "confluent.schema.validation.context.name"

// IsProperty reports whether name is ContextProperty or one of Properties.
func IsProperty(name string) bool {
	return name == ContextProperty || slices.Contains(Properties(), name)
}

// The subject name strategies.
const (
	TopicName       = "io.confluent.kafka.serializers.subject.TopicNameStrategy"
	RecordName      = "io.confluent.kafka.serializers.subject.RecordNameStrategy"
	TopicRecordName = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
)

// The values of ModeProperty.
const (
	Reject       = "reject"
	Count        = "count"
	CountPayload = "count-payload" // rejects invalid IDs, and only counts invalid payloads
)

// Policy holds the properties of a topic that validates its records.
type Policy struct {
	// Key and Value are subject name strategies. A field without a strategy is not validated.
	Key, Value string
	Payload    bool
	Mode       string
}

// Strategy returns Key or Value.
func (p *Policy) Strategy(key bool) string {
	if key {
		return p.Key
	}
	return p.Value
}

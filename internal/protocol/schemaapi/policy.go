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

// IsProperty reports whether name is one of Properties.
func IsProperty(name string) bool { return slices.Contains(Properties(), name) }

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

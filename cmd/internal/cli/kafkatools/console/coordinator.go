package console

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/broker/dump"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/java/lang"
)

// coordinatorRecords returns the topic and the record types that one of Kafka's formatters for the
// coordinators' topics prints. No types means all types. topic is "" for any other class.
func coordinatorRecords(class string) (topic string, types []int16) {
	switch class {
	case "OffsetsMessageFormatter":
		return kafka.OffsetsTopicName, []int16{0, 1}
	case "GroupMetadataMessageFormatter":
		return kafka.OffsetsTopicName, []int16{2}
	case "ShareGroupMessageFormatter":
		return kafka.OffsetsTopicName, []int16{10, 11, 12, 13, 14, 15}
	case "TransactionLogMessageFormatter":
		return "__transaction_state", nil
	case "ShareGroupStateMessageFormatter":
		return "__share_group_state", nil
	}
	return "", nil
}

// newCoordinatorFormatter returns a formatter that prints records as JSON objects. Like Kafka's
// formatters, it prints no separator between them.
func newCoordinatorFormatter(topic string, types []int16) (formatter, error) {
	converter, err := dump.NewKafkaJSON(lang.Double)
	return func(out []byte, r *kgo.Record) ([]byte, error) {
		if r.Key == nil {
			return out, nil
		}
		decoded, err := converter.Coordinator(topic, r.Key, r.Value, false)
		switch {
		case errors.Is(err, dump.ErrUnknownRecord), err == nil && types != nil && !slices.Contains(types, decoded.Type):
			return out, nil
		case err != nil:
			return out, err
		}
		value := "null"
		if decoded.Value != "" {
			value = fmt.Sprintf(`{"version":%d,"data":%s}`, decoded.Version, decoded.Value)
		}
		return fmt.Appendf(out, `{"key":{"type":%d,"data":%s},"value":%s}`, decoded.Type, decoded.Key, value), nil
	}, err
}

package mixed

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
)

// RejectsAlteration reports whether an error of AlterPartition proves that Kafka's controller has not changed
// the ISR. NEW_LEADER_ELECTED, for example, accompanies a change that has completed a reassignment.
func RejectsAlteration(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrIneligibleReplica, kafka.ErrStaleBrokerEpoch, kafka.ErrInvalidUpdateVersion,
		kafka.ErrFencedLeaderEpoch,
		kafka.ErrInvalidRequest, kafka.ErrUnknownTopicID, kafka.ErrUnknownTopicOrPartition:
		return true
	}
	return false
}

// MarkerCode returns the error code of a WriteTxnMarkers partition that Kafka's transaction coordinator
// understands. After any other code, that coordinator stops completing the transaction.
func MarkerCode(code kafka.ErrorCode) kafka.ErrorCode {
	switch code {
	case kafka.ErrNone, kafka.ErrInvalidProducerEpoch, kafka.ErrTransactionCoordinatorFenced,
		kafka.ErrUnknownTopicOrPartition, kafka.ErrNotEnoughReplicas, kafka.ErrNotEnoughReplicasAfterAppend,
		kafka.ErrRequestTimedOut, kafka.ErrKafkaStorageError:
		return code
	}
	return kafka.ErrNotLeaderOrFollower
}

// TopicConfigs returns the configs with which an internal topic is created, given those of a Moldau cluster.
func TopicConfigs(keyType int8, configs [][2]string) [][2]string {
	configs = slices.DeleteFunc(slices.Clone(configs), func(c [2]string) bool { return isOwn(c[0]) })
	if keyType != kafka.CoordinatorShare {
		return configs
	}
	// Kafka's share coordinator writes updates with equal keys, which compaction would discard.
	configs = slices.DeleteFunc(configs, func(c [2]string) bool { return c[0] == "cleanup.policy" })
	return append(configs, [2]string{"cleanup.policy", "delete"}, [2]string{"retention.ms", "-1"})
}

// CheckBrokerConfig validates a dynamic broker property. Kafka's controller stores any value, because
// it relies on the broker that forwards the request. all is set for the cluster-wide default.
func CheckBrokerConfig(name, value string, all bool) error {
	if isOwn(name) {
		return fmt.Errorf("%s cannot be set dynamically while Kafka's controllers manage the cluster", name)
	}
	err := config.ValidateBroker(name, value, all)
	if errors.Is(err, config.ErrFixed) {
		return fmt.Errorf("%w on a Moldau broker", err)
	}
	return err
}

// isOwn reports whether only Moldau has a property.
func isOwn(name string) bool { return strings.HasPrefix(name, "moldau.") }

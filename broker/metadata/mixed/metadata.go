package mixed

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// The directory IDs that Kafka reserves. Its third one is the zero ID, which has Moldau's meaning.
var (
	kafkaUnassigned = kafka.UUID{15: 1}
	KafkaLost       = kafka.UUID{15: 2}
)

// Translate gives a record of Kafka's metadata log, in place, the form in which Moldau's controller would
// have written it.
func Translate(record metarecord.Record) {
	switch r := record.(type) {
	case *metarecord.Topic:
		r.KafkaHash = r.Name == kafka.OffsetsTopicName
	case *metarecord.Partition:
		translateDirectories(r.Directories)
	case *metarecord.PartitionChange:
		translateDirectories(r.Directories)
	}
}

func translateDirectories(dirs []kafka.UUID) {
	for i, d := range dirs {
		switch d {
		case kafkaUnassigned:
			dirs[i] = kafka.DirUnassigned
		case KafkaLost:
			dirs[i] = kafka.DirLost
		}
	}
}

// PreviousBrokerEpoch returns the epoch that a registration reports (KIP-966). stopped has the epoch of
// the clean shutdown of each log directory, or -1.
//
// Kafka's controller ignores the proof. It removes a broker from all ISRs and ELRs unless the epoch is that
// of the last registration, so one replica that may have lost records makes the whole shutdown unclean.
func PreviousBrokerEpoch(stopped []int64, proof *metarecord.Proof) int64 {
	if len(stopped) == 0 || len(proof.Damaged) > 0 || len(proof.Doubtful) > 0 {
		return -1
	}
	for _, epoch := range stopped {
		if epoch != stopped[0] {
			return -1
		}
	}
	return stopped[0]
}

// SecurityProtocol returns Kafka's number for the security protocol of a listener.
func SecurityProtocol(name string) int16 {
	switch name {
	case "SSL":
		return 1
	case "SASL_PLAINTEXT":
		return 2
	case "SASL_SSL":
		return 3
	}
	return 0
}

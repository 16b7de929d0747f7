package kafka

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// TagMarkerAttempt is a tagged field of a topic in WriteTxnMarkers. It holds the number of the attempt
// (int64), and then the leader epoch (int32) of each partition.
const TagMarkerAttempt = extension.TagMarkerAttempt

// MarkerAttempt identifies one attempt to write a transaction marker to a partition.
//
// Before transaction.version 2, a producer's transactions share an epoch. A request that the coordinator
// has given up on could therefore arrive late and end the next transaction. A leader rejects an attempt
// that is meant for another leader epoch, or that is older than one that it has appended.
type MarkerAttempt struct {
	// Number increases with each request of a coordinator epoch. It is 0 if the request has no attempt.
	Number      int64
	LeaderEpoch int32
}

// SetMarkerAttempt sets TagMarkerAttempt.
func SetMarkerAttempt(t *kmsg.WriteTxnMarkersRequestMarkerTopic, number int64, leaderEpoch func(partition int32) int32) {
	value := binary.BigEndian.AppendUint64(nil, uint64(number))
	for _, p := range t.Partitions {
		value = binary.BigEndian.AppendUint32(value, uint32(leaderEpoch(p)))
	}
	t.UnknownTags.Set(TagMarkerAttempt, value)
}

// MarkerAttemptOf returns the attempt for t.Partitions[i].
func MarkerAttemptOf(t *kmsg.WriteTxnMarkersRequestMarkerTopic, i int) (a MarkerAttempt) {
	t.UnknownTags.Each(func(key uint32, value []byte) {
		if key == TagMarkerAttempt && len(value) == 8+4*len(t.Partitions) {
			a = MarkerAttempt{Number: int64(binary.BigEndian.Uint64(value)), LeaderEpoch: int32(binary.BigEndian.Uint32(value[8+4*i:]))}
		}
	})
	return a
}

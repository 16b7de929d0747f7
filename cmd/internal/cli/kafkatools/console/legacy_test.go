package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLegacyFormatters(t *testing.T) {
	const (
		offsets      = "kafka.coordinator.group.GroupMetadataManager$OffsetsMessageFormatter"
		groups       = "kafka.coordinator.group.GroupMetadataManager$GroupMetadataMessageFormatter"
		transactions = "kafka.coordinator.transaction.TransactionLog$TransactionLogMessageFormatter"
	)
	offsetKey := &kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "t", Partition: 2}
	groupKey := &kmsg.GroupMetadataKey{Version: 2, Group: "g"}
	for _, c := range []struct {
		class      string
		key, value interface{ AppendTo([]byte) []byte }
		want       string
	}{
		{offsets, offsetKey, &kmsg.OffsetCommitValue{Version: 4, Offset: 7, CommitTimestamp: 9},
			"[g,t,2]::OffsetAndMetadata(offset=7, leaderEpoch=Optional[0], metadata=, commitTimestamp=9, expireTimestamp=None)\n"},
		{offsets, offsetKey, &kmsg.OffsetCommitValue{Version: 1, Metadata: "m", ExpireTimestamp: 5},
			"[g,t,2]::OffsetAndMetadata(offset=0, leaderEpoch=Optional.empty, metadata=m, commitTimestamp=0, expireTimestamp=Some(5))\n"},
		{offsets, offsetKey, nil, "[g,t,2]::NULL\n"},
		{offsets, groupKey, nil, ""},
		{groups, groupKey, &kmsg.GroupMetadataValue{Version: 3, ProtocolType: "consumer", Generation: 2},
			"g::GroupMetadata(groupId=g, generation=2, protocolType=Some(consumer), currentState=Empty, members=HashMap())\n"},
		{transactions, &kmsg.TxnMetadataKey{TransactionalID: "x"},
			&kmsg.TxnMetadataValue{ProducerID: 3, State: 1, Topics: []kmsg.TxnMetadataValueTopic{{Topic: "t", Partitions: []int32{0, 1}}}},
			"x::TransactionMetadata(transactionalId=x, producerId=3, producerEpoch=0, txnTimeoutMs=0, state=Ongoing, pendingState=None, " +
				"topicPartitions=HashSet(t-0, t-1), txnStartTimestamp=0, txnLastUpdateTimestamp=0)\n"},
	} {
		r := &kgo.Record{Key: c.key.AppendTo(nil)}
		if c.value != nil {
			r.Value = c.value.AppendTo(nil)
		}
		if got, err := legacyFormatter(c.class)(nil, r); string(got) != c.want || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, c.want)
		}
	}
	if _, err := legacyFormatter(offsets)(nil, &kgo.Record{Key: offsetKey.AppendTo(nil), Value: []byte{0}}); err == nil {
		t.Error("a truncated value was accepted")
	}
}

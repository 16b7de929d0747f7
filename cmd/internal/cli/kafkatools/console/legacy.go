package console

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// legacyFormatter returns the formatter for one of the nested classes that Kafka 4.0 removed, such as
// GroupMetadataManager$OffsetsMessageFormatter, or nil. These classes print KEY::VALUE lines.
func legacyFormatter(class string) formatter {
	switch _, nested, _ := strings.Cut(class, "$"); nested {
	case "OffsetsMessageFormatter":
		return legacyLines(legacyOffset, 0, 1)
	case "GroupMetadataMessageFormatter":
		return legacyLines(legacyGroup, 2)
	case "TransactionLogMessageFormatter":
		return legacyLines(legacyTransaction, 0)
	}
	return nil
}

// legacyLines returns a formatter that prints the records of the given types.
func legacyLines(describe func(*kgo.Record) (key, value string, err error), types ...uint16) formatter {
	return func(out []byte, r *kgo.Record) ([]byte, error) {
		if len(r.Key) < 2 || !slices.Contains(types, binary.BigEndian.Uint16(r.Key)) {
			return out, nil
		}
		key, value, err := describe(r)
		if err != nil {
			return out, fmt.Errorf("cannot decode the record at offset %d of %s-%d: %w", r.Offset, r.Topic, r.Partition, err)
		}
		if r.Value == nil {
			value = "NULL"
		}
		return fmt.Appendf(out, "%s::%s\n", key, value), nil
	}
}

// readRecord decodes the key of a record, and its value unless the record is a tombstone.
func readRecord(r *kgo.Record, key, value interface{ ReadFrom([]byte) error }) error {
	if r.Value == nil {
		return key.ReadFrom(r.Key)
	}
	return cmp.Or(key.ReadFrom(r.Key), value.ReadFrom(r.Value))
}

// scalaOption formats a value as a Scala Option, which is empty if the value equals none.
func scalaOption[T comparable](value, none T) string {
	if value == none {
		return "None"
	}
	return fmt.Sprintf("Some(%v)", value)
}

func legacyOffset(r *kgo.Record) (key, value string, err error) {
	var k kmsg.OffsetCommitKey
	var v kmsg.OffsetCommitValue
	if err := readRecord(r, &k, &v); err != nil {
		return "", "", err
	}
	epoch := "Optional.empty"
	if v.LeaderEpoch >= 0 {
		epoch = fmt.Sprintf("Optional[%d]", v.LeaderEpoch)
	}
	value = fmt.Sprintf("OffsetAndMetadata(offset=%d, leaderEpoch=%s, metadata=%s, commitTimestamp=%d, expireTimestamp=%s)",
		v.Offset, epoch, v.Metadata, v.CommitTimestamp, scalaOption(v.ExpireTimestamp, -1))
	return fmt.Sprintf("[%s,%s,%d]", k.Group, k.Topic, k.Partition), value, nil
}

func legacyGroup(r *kgo.Record) (key, value string, err error) {
	var k kmsg.GroupMetadataKey
	var v kmsg.GroupMetadataValue
	if err := readRecord(r, &k, &v); err != nil {
		return "", "", err
	}
	state, absent := "Empty", new(string)
	var members []string
	for _, m := range v.Members {
		state = "Stable"
		members = append(members, fmt.Sprintf(
			"%s -> MemberMetadata(memberId=%s, groupInstanceId=%s, clientId=%s, clientHost=%s, sessionTimeoutMs=%d, rebalanceTimeoutMs=%d, supportedProtocols=List(%s))",
			m.MemberID, m.MemberID, scalaOption(*cmp.Or(m.InstanceID, absent), ""), m.ClientID, m.ClientHost,
			m.SessionTimeoutMillis, m.RebalanceTimeoutMillis, *cmp.Or(v.Protocol, absent)))
	}
	return k.Group, fmt.Sprintf("GroupMetadata(groupId=%s, generation=%d, protocolType=%s, currentState=%s, members=HashMap(%s))",
		k.Group, v.Generation, scalaOption(v.ProtocolType, ""), state, strings.Join(members, ", ")), nil
}

func legacyTransaction(r *kgo.Record) (key, value string, err error) {
	var k kmsg.TxnMetadataKey
	var v kmsg.TxnMetadataValue
	if err := readRecord(r, &k, &v); err != nil {
		return "", "", err
	}
	var partitions []string
	for _, t := range v.Topics {
		for _, p := range t.Partitions {
			partitions = append(partitions, fmt.Sprintf("%s-%d", t.Topic, p))
		}
	}
	return k.TransactionalID, fmt.Sprintf(
		"TransactionMetadata(transactionalId=%s, producerId=%d, producerEpoch=%d, txnTimeoutMs=%d, state=%s, pendingState=None, "+
			"topicPartitions=HashSet(%s), txnStartTimestamp=%d, txnLastUpdateTimestamp=%d)",
		k.TransactionalID, v.ProducerID, v.ProducerEpoch, v.TimeoutMillis, v.State, strings.Join(partitions, ", "), v.StartTimestamp, v.LastUpdateTimestamp), nil
}

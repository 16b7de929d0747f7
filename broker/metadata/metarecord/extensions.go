package metarecord

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// Moldau stores two kinds of metadata that Kafka does not have. Both are tagged fields of NoOp, in
// the log and in snapshots, and both require metaimage.LevelEntries.
//
// An Entry is a named value that the controller does not interpret. Its Version starts at 1 and
// increases by one with each change.
//
// A Root describes the part of a partition's log that is in the object store:
//
//   - Sequence increases by one with each commit and never restarts. LeaderEpoch is the epoch of
//     the leader that proposed the commit.
//   - Generation is the Sequence of the commit that set Tiered.
//   - The objects that Manifest lists hold the offsets in [Start, End). Start may rise without a
//     new Sequence, even above End. Bytes and MaxTimestamp describe the listed objects.
//   - Epochs lists the newest leader epochs of these offsets.
//   - If Tiered is set, Start is the partition's log start offset, and replicas may delete their
//     copies of the offsets below End. Since is the log end offset at which Tiered was set.
//     Disabling tiered storage leaves an empty root that only keeps the Sequence.

// ID returns the root's partition.
func (r *Root) ID() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: r.TopicID, Partition: r.PartitionID}
}

// Empty reports whether the root has no readable offsets.
func (r *Root) Empty() bool { return r.Start >= r.End }

// Next returns the offset at which the next upload starts.
func (r *Root) Next() int64 { return max(r.Start, r.End) }

// LastEpoch returns the leader epoch of the batch below End, or -1.
func (r *Root) LastEpoch() int32 {
	if len(r.Epochs) == 0 {
		return -1
	}
	return r.Epochs[len(r.Epochs)-1].Epoch
}

// SetProposal turns an AlterPartition request without topics into a request to commit the entries
// and roots of p. A root with Sequence 0 only raises the Start of the current root.
func SetProposal(req *kmsg.AlterPartitionRequest, p *NoOp) {
	req.UnknownTags.Set(extension.TagProposal, Encode(nil, p, 0))
}

// HasProposal reports whether SetProposal was called.
func HasProposal(req *kmsg.AlterPartitionRequest) bool {
	return extension.Has(&req.UnknownTags, extension.TagProposal)
}

// ProposalOf reads what SetProposal wrote.
func ProposalOf(req *kmsg.AlterPartitionRequest) (*NoOp, error) {
	b := extension.Value(&req.UnknownTags, extension.TagProposal)
	r, err := Decode(b)
	if err != nil {
		return nil, err
	}
	p, ok := r.(*NoOp)
	if !ok {
		return nil, fmt.Errorf("the proposal is a %s", r.Type())
	}
	return p, nil
}

// SetRootResults adds the result of each proposed root to a response.
func SetRootResults(resp *kmsg.AlterPartitionResponse, codes []kafka.ErrorCode) {
	b := make([]byte, 0, 2*len(codes))
	for _, c := range codes {
		b = binary.BigEndian.AppendUint16(b, uint16(c))
	}
	resp.UnknownTags.Set(extension.TagProposal, b)
}

// RootResults reads what SetRootResults wrote. ok is false if the controller ignored the proposal.
func RootResults(resp *kmsg.AlterPartitionResponse) (codes []kafka.ErrorCode, ok bool) {
	b, ok := extension.Lookup(&resp.UnknownTags, extension.TagProposal)
	for ; len(b) >= 2; b = b[2:] {
		codes = append(codes, kafka.ErrorCode(binary.BigEndian.Uint16(b)))
	}
	return codes, ok
}

package metarecord

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// Proof holds the results of a broker's log recovery. The broker sends it with its registration,
// before it serves anything. It lists the replicas that are not intact, and the ends of all logs
// for elections without a clean candidate.
type Proof struct {
	Doubtful []PartitionEnd // the log was truncated, or a failed journal commit affects the replica
	Damaged  []PartitionEnd // shorter than the synced-through mark; LastEpoch and End are -1
	Ends     []PartitionEnd // of all replicas
}

const proofFormat = 0

// SetOn adds p to a registration request, which must not have a proof yet.
func (p *Proof) SetOn(req *kmsg.BrokerRegistrationRequest) {
	dst := []byte{proofFormat}
	for _, list := range [][]PartitionEnd{p.Doubtful, p.Damaged, p.Ends} {
		dst = appendCount(dst, len(list), false)
		for i := range list {
			dst = list[i].appendTo(dst, 0)
		}
	}
	req.UnknownTags.Set(extension.TagRecoveryResults, dst)
}

// ProofOf returns the proof in a registration request, or an empty proof if it has none.
func ProofOf(req *kmsg.BrokerRegistrationRequest) (p Proof, err error) {
	b, ok := extension.Lookup(&req.UnknownTags, extension.TagRecoveryResults)
	if !ok {
		return p, nil
	}
	r := newReader(b)
	if format := r.Int8(); !r.Bad() && format != proofFormat {
		return Proof{}, fmt.Errorf("registration proof of format %d: %w", format, ErrTooNew)
	}
	for _, list := range []*[]PartitionEnd{&p.Doubtful, &p.Damaged, &p.Ends} {
		n, ok := r.count(partitionEndBytesMin, false)
		if !ok {
			continue
		}
		*list = make([]PartitionEnd, n)
		for i := range *list {
			(*list)[i].readFrom(&r, 0)
		}
	}
	if err := r.failure(); err != nil {
		return Proof{}, fmt.Errorf("registration proof: %w", err)
	}
	return p, nil
}

// partitionEndBytesMin is the minimum encoded size of a PartitionEnd.
const partitionEndBytesMin = 16 + 4 + 4 + 8 + 1

// End returns an entry for a Proof.
func End(tp kafka.TopicPartition, lastEpoch int32, end int64) PartitionEnd {
	return PartitionEnd{TopicID: tp.Topic, PartitionID: tp.Partition, LastEpoch: lastEpoch, End: end}
}

// SetUndoubt marks a member of an AlterPartition request as verified under its new broker epoch, so
// that the controller removes its doubtful mark.
func SetUndoubt(member *kmsg.AlterPartitionRequestTopicPartitionNewEpochISR) {
	member.UnknownTags.Set(extension.TagReplicaVerified, []byte{1})
}

// Undoubt reads what SetUndoubt wrote.
func Undoubt(member *kmsg.AlterPartitionRequestTopicPartitionNewEpochISR) bool {
	b, ok := extension.Lookup(&member.UnknownTags, extension.TagReplicaVerified)
	return ok && len(b) == 1 && b[0] == 1
}

// SetMetadataDirectory adds the id of the metadata directory to a controller's registration.
func SetMetadataDirectory(req *kmsg.ControllerRegistrationRequest, directory kafka.UUID) {
	req.UnknownTags.Set(extension.TagMetadataDirectory, directory[:])
}

// MetadataDirectory reads what SetMetadataDirectory wrote.
func MetadataDirectory(req *kmsg.ControllerRegistrationRequest) (directory kafka.UUID, ok bool) {
	b, ok := extension.Lookup(&req.UnknownTags, extension.TagMetadataDirectory)
	return directory, ok && copy(directory[:], b) == len(directory)
}

// SetStalledDirs adds to a heartbeat the directories that accept no appends, because they have
// exceeded the stall limit or are full.
func SetStalledDirs(req *kmsg.BrokerHeartbeatRequest, dirs []kafka.UUID) {
	if len(dirs) == 0 {
		return
	}
	dst := appendCount(nil, len(dirs), false)
	for _, d := range dirs {
		dst = append(dst, d[:]...)
	}
	req.UnknownTags.Set(extension.TagStalledDirs, dst)
}

// StalledDirs reads what SetStalledDirs wrote.
func StalledDirs(req *kmsg.BrokerHeartbeatRequest) ([]kafka.UUID, error) {
	b, ok := extension.Lookup(&req.UnknownTags, extension.TagStalledDirs)
	if !ok {
		return nil, nil
	}
	r := newReader(b)
	n, _ := r.count(len(kafka.UUID{}), false)
	dirs := make([]kafka.UUID, n)
	for i := range dirs {
		dirs[i] = r.UUID()
	}
	if err := r.failure(); err != nil {
		return nil, fmt.Errorf("stalled directories: %w", err)
	}
	return dirs, nil
}

// SetAll marks a metadata Fetch whose sender relies on the high watermark. The response must cover
// everything that was committed when the request arrived.
func SetAll(req *kmsg.FetchRequest) { req.UnknownTags.Set(extension.TagConfirmedFetch, nil) }

// All reports whether SetAll was called. The tag has no value, because a value would alias the
// frame's buffer, which may already hold another request.
func All(req *kmsg.FetchRequest) bool {
	return extension.Has(&req.UnknownTags, extension.TagConfirmedFetch)
}

// SetConfirmed is like SetAll for a DescribeQuorum request. Older controllers ignore it.
func SetConfirmed(req *kmsg.DescribeQuorumRequest) {
	req.UnknownTags.Set(extension.TagConfirmedQuorum, nil)
}

// Confirmed reports whether SetConfirmed was called.
func Confirmed(req *kmsg.DescribeQuorumRequest) bool {
	return extension.Has(&req.UnknownTags, extension.TagConfirmedQuorum)
}

// AskLevel makes an ApiVersions request ask for the cluster level.
func AskLevel(req *kmsg.ApiVersionsRequest) { req.UnknownTags.Set(extension.TagLevel, nil) }

// SetLevel adds the cluster level to an ApiVersions response, but only if the request asked for it.
// Some clients may reject unknown fields.
func SetLevel(req *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse, level int16) {
	if !extension.Has(&req.UnknownTags, extension.TagLevel) {
		return
	}
	resp.UnknownTags.Set(extension.TagLevel, binary.BigEndian.AppendUint16(nil, uint16(level)))
}

// Level reads what SetLevel wrote. ok is false if the response has no level, as from a server other
// than Moldau.
func Level(resp *kmsg.ApiVersionsResponse) (level int16, ok bool) {
	b, ok := extension.Lookup(&resp.UnknownTags, extension.TagLevel)
	if !ok || len(b) != 2 {
		return 0, false
	}
	return int16(binary.BigEndian.Uint16(b)), true
}

// SetRunsTwice marks a rejected registration to show that another process runs on a copy of the log
// directories.
func SetRunsTwice(resp *kmsg.BrokerRegistrationResponse) {
	resp.UnknownTags.Set(extension.TagDuplicateProcess, nil)
}

// RunsTwice reads what SetRunsTwice wrote.
func RunsTwice(resp *kmsg.BrokerRegistrationResponse) bool {
	return extension.Has(&resp.UnknownTags, extension.TagDuplicateProcess)
}

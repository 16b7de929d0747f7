package repairapi

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// Digest summarizes a batch that compaction has not changed. Such a batch is the same on all
// replicas once it is decrypted.
type Digest struct {
	Offset      int64
	Records     int32
	LeaderEpoch int32
	Checksum    uint32 // of the decrypted batch
}

// DigestBytes is the size of an encoded Digest.
const DigestBytes = 20

// Append appends the encoded digest to dst.
func (d Digest) Append(dst []byte) []byte {
	be := binary.BigEndian
	dst = be.AppendUint64(dst, uint64(d.Offset))
	return be.AppendUint32(be.AppendUint32(be.AppendUint32(dst, uint32(d.Records)), uint32(d.LeaderEpoch)), d.Checksum)
}

// ParseDigests decodes the Data of a response to OpDigest.
func ParseDigests(data []byte) (list []Digest) {
	for be := binary.BigEndian; len(data) >= DigestBytes; data = data[DigestBytes:] {
		list = append(list, Digest{int64(be.Uint64(data)), int32(be.Uint32(data[8:])), int32(be.Uint32(data[12:])), be.Uint32(data[16:])})
	}
	return list
}

// Differences adds to found the offsets at which two replicas have different batches. digests holds
// the digests of all replicas for a range of offsets above found, in any order, and Differences sorts
// it. An offset that only one replica has is no difference, because replicas compact and delete
// records independently.
func Differences(found Ranges, digests []Digest) Ranges {
	slices.SortFunc(digests, func(a, b Digest) int {
		return cmp.Or(cmp.Compare(a.Offset, b.Offset), cmp.Compare(a.Records, b.Records))
	})
	var longest Digest // the earlier digest that ends last
	for _, d := range digests {
		end, longestEnd := d.Offset+int64(d.Records), longest.Offset+int64(longest.Records)
		if d != longest && d.Offset < longestEnd {
			found = found.Add(d.Offset, min(end, longestEnd)-1)
		}
		if end > longestEnd {
			longest = d
		}
	}
	return found
}

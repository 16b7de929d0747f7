package metaimage

import (
	"encoding/binary"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// entryRecovery is the prefix of the entry that holds a Recovery. The cluster id follows it, so the
// entry does not apply to a cluster that is restored from a backup.
const entryRecovery = extension.EntryRecoveryPrefix

// Recovery is the point at which the quorum was last recovered from a minority of its voters (ADR
// 0084). Metadata from before it may have changes that this image does not have.
type Recovery struct {
	Offset int64
	Term   int32
	// Random is the random part of the history ID. It is 0 if the recovery was below LevelOldest.
	Random uint64
}

// Recovery returns the last recovery, or the zero value.
func (m *Image) Recovery() Recovery {
	e := m.Entry(entryRecovery + m.ClusterID())
	if e == nil || len(e.Value) < 12 {
		return Recovery{}
	}
	r := Recovery{Offset: int64(binary.BigEndian.Uint64(e.Value)), Term: int32(binary.BigEndian.Uint32(e.Value[8:]))}
	if len(e.Value) >= 20 {
		r.Random = binary.BigEndian.Uint64(e.Value[12:])
	}
	return r
}

// RecoveryEntry returns the entry that records a recovery.
func (m *Image) RecoveryEntry(r Recovery) metarecord.Entry {
	value := binary.BigEndian.AppendUint64(nil, uint64(r.Offset))
	value = binary.BigEndian.AppendUint32(value, uint32(r.Term))
	if r.Random != 0 {
		value = binary.BigEndian.AppendUint64(value, r.Random)
	}
	return m.NextEntry(entryRecovery+m.ClusterID(), value)
}

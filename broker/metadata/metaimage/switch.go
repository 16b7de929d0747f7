package metaimage

import (
	"encoding/binary"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// SwitchStage is the progress of a switch from Kafka's controllers to Moldau's under Moldau brokers (ADR 0171).
type SwitchStage byte

const (
	// NoSwitch is the stage of all other clusters, including those with Kafka's controllers.
	NoSwitch SwitchStage = iota
	// Switched means that Kafka's session timeout and durability still apply.
	Switched
	// Finalized means that the operator has completed the switch.
	Finalized
)

// Switch describes the switch of the controllers.
type Switch struct {
	Stage SwitchStage
	// Offset is that of the imported image. All of Kafka's records are below it.
	Offset int64
}

// switchBytes is the encoded size of a Switch.
const switchBytes = 9

// Switch returns the switch of the controllers, or the zero value.
func (m *Image) Switch() Switch {
	e := m.Entry(extension.EntryImportSwitch)
	if e == nil || len(e.Value) < switchBytes {
		return Switch{}
	}
	return Switch{Stage: SwitchStage(e.Value[0]), Offset: int64(binary.BigEndian.Uint64(e.Value[1:]))}
}

// SwitchRecord returns the record that stores s.
func (m *Image) SwitchRecord(s Switch) *metarecord.NoOp {
	value := binary.BigEndian.AppendUint64([]byte{byte(s.Stage)}, uint64(s.Offset))
	return &metarecord.NoOp{Entries: []metarecord.Entry{m.NextEntry(extension.EntryImportSwitch, value)}}
}

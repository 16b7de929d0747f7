package controller

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// RegisteredFeatures returns the features that a node lists in its registrations: Kafka's features
// and Moldau's cluster level (see metaimage.Level).
func RegisteredFeatures() []FeatureRange {
	return append(SupportedFeatures(), FeatureRange{Name: metaimage.FeatureLevels, Min: int16(metaimage.LevelNone), Max: int16(metaimage.LevelNewest)})
}

// RaiseLevel raises an outdated cluster to metaimage.LevelOldest once all brokers and the given voters
// support that level. A stopped node counts with its last registration, because it may return with the
// same version, unless Config.AbsentNodes lists it. The returned records are one batch, and are
// usually empty.
func (m *Machine) RaiseLevel(voters []int32) []metarecord.Record {
	if !m.active || !m.img.Outdated() || m.img.InTransaction() {
		return nil
	}
	for id, b := range m.img.Brokers() {
		absent := b.Fenced && slices.Contains(m.cfg.AbsentNodes, id)
		if !absent && metaimage.LevelOf(b.Features) < metaimage.LevelOldest {
			return nil
		}
	}
	for _, id := range voters {
		c := m.img.Controller(id)
		upgraded := c != nil && metaimage.LevelOf(c.Features) >= metaimage.LevelOldest
		if !upgraded && !slices.Contains(m.cfg.AbsentNodes, id) {
			return nil
		}
	}
	records := []metarecord.Record{atLevel(metaimage.LevelOldest, m.img.MetadataVersion())}
	if m.img.Level() < metaimage.LevelEntries {
		for _, f := range protocolFeatures() {
			records = append(records, &metarecord.FeatureLevel{Name: f.Name, FeatureLevel: f.Level})
		}
	}
	return m.commit(records)
}

// rejectOutdated returns the response to an administrative request in an outdated cluster. Such a
// request comes from a broker of an older release, which could misread or ignore its records.
func (m *Machine) rejectOutdated(req kmsg.Request) kmsg.Response {
	message := fmt.Sprintf("Controller %d runs a version that requires cluster level %d. "+
		"Start it with version 0.5.0, or stop all nodes and start them with the new version.",
		m.cfg.NodeID, metaimage.LevelOldest)
	return ErrorReply(req, kafka.ErrUnsupportedVersion, message)
}

// SetVoters sets the voters for the following UpdateFeatures requests. The metadata does not show a
// voter that has never registered.
func (m *Machine) SetVoters(voters []int32) { m.voters = voters }

// nodesNamedMax is the number of nodes that the rejection of a finalization names.
const nodesNamedMax = 20

// finalizeObstacle returns the reason why a cluster level cannot be finalized, or "".
func (m *Machine) finalizeObstacle(to metaimage.Level, downgrade bool) string {
	now := m.img.Level()
	switch {
	case to == now:
		return ""
	case to < now || downgrade:
		return fmt.Sprintf("The cluster level is %d and cannot be downgraded.", now)
	case to > metaimage.LevelNewest:
		return fmt.Sprintf("Local controller %d only supports versions 0-%d", m.cfg.NodeID, metaimage.LevelNewest)
	}
	behind := m.img.NodesBelow(to)
	for _, id := range m.voters {
		if m.img.Controller(id) == nil {
			behind = append(behind, "controller "+itoa(id)+" (never registered)")
		}
	}
	if more := len(behind) - nodesNamedMax; more > 0 {
		behind = append(behind[:nodesNamedMax], fmt.Sprintf("and %d more", more))
	}
	if len(behind) > 0 {
		return "These nodes do not support the level: " + strings.Join(behind, ", ")
	}
	return ""
}

// atLevel returns the record that finalizes a cluster level and the metadata.version that goes with
// it.
func atLevel(l metaimage.Level, metadataVersion int16) *metarecord.FeatureLevel {
	return l.Record(max(metadataVersion, l.MetadataVersion()))
}

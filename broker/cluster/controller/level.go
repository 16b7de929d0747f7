package controller

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// RegisteredFeatures returns the features that a node lists in its registrations: Kafka's features
// and Moldau's cluster level (see metaimage.Level).
func RegisteredFeatures() []FeatureRange {
	return append(SupportedFeatures(), FeatureRange{Name: metaimage.FeatureLevels, Min: int16(metaimage.LevelNone), Max: int16(metaimage.LevelNewest)})
}

// RaiseLevel raises the cluster level to the highest level that all brokers and the given voters
// support, but not to a level that must be finalized. An offline broker counts until it is
// unregistered, because it may return with the same version. A voter that never registered as a
// controller supports no level. The returned records are one batch, and are usually empty.
func (m *Machine) RaiseLevel(voters []int32) []metarecord.Record {
	if !m.active || m.img.Level() >= clusterlevel.AutomaticMax || m.img.InTransaction() {
		return nil
	}
	to := metaimage.Level(clusterlevel.AutomaticMax)
	for _, b := range m.img.Brokers() {
		to = min(to, levelOf(b.Features))
	}
	for _, id := range voters {
		c := m.img.Controller(id)
		if c == nil {
			return nil
		}
		to = min(to, levelOf(c.Features))
	}
	if to <= m.img.Level() {
		return nil
	}
	records := []metarecord.Record{atLevel(to, m.img.MetadataVersion())}
	if m.img.Level() < metaimage.LevelGroupProtocols && to >= metaimage.LevelGroupProtocols {
		for _, f := range protocolFeatures() {
			records = append(records, &metarecord.FeatureLevel{Name: f.Name, FeatureLevel: f.Level})
		}
	}
	return m.commit(records)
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
	behind := m.nodesBelow(to)
	if more := len(behind) - nodesNamedMax; more > 0 {
		behind = append(behind[:nodesNamedMax], fmt.Sprintf("and %d more", more))
	}
	if len(behind) > 0 {
		return "These nodes do not support the level: " + strings.Join(behind, ", ")
	}
	if now < clusterlevel.AutomaticMax { // RaiseLevel also finalizes the protocol features
		return fmt.Sprintf("The cluster has not reached level %d yet, which it does automatically.", clusterlevel.AutomaticMax)
	}
	return ""
}

// nodesBelow names the brokers and controllers that do not support a level. A stopped node counts
// with its last registration.
func (m *Machine) nodesBelow(level metaimage.Level) (names []string) {
	for id, b := range m.img.Brokers() {
		if levelOf(b.Features) < level {
			names = append(names, "broker "+itoa(id))
		}
	}
	for id, c := range m.img.Controllers() {
		if levelOf(c.Features) < level {
			names = append(names, "controller "+itoa(id))
		}
	}
	for _, id := range m.voters {
		if m.img.Controller(id) == nil {
			names = append(names, "controller "+itoa(id)+" (never registered)")
		}
	}
	return names
}

// atLevel returns the record that finalizes a cluster level and the metadata.version that goes with
// it.
func atLevel(l metaimage.Level, metadataVersion int16) *metarecord.FeatureLevel {
	return l.Record(max(metadataVersion, l.MetadataVersion()))
}

// levelOf returns the highest cluster level in a registration's features.
func levelOf[F metarecord.BrokerFeature | metarecord.ControllerFeature](features []F) metaimage.Level {
	_, most := rangeOf(features, metaimage.FeatureLevels)
	return metaimage.Level(most)
}

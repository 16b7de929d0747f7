package quorum

import (
	"log/slog"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// reportUncleanLeaders logs and counts the unclean elections of earlier controllers that may not have been
// reported. Only an active controller ends a leader's recovery, so the image still shows an election that
// was committed after its author had resigned.
func (l *loop) reportUncleanLeaders(img *metaimage.Image) {
	for _, topic := range img.Topics() {
		for _, p := range topic.Partitions() {
			if p.Recovery == metaimage.Recovering {
				l.unclean.Add(1)
				l.cfg.Events.Emit(UncleanLeaderFound{Topic: topic.Name, Partition: p.ID, Leader: p.Leader})
			}
		}
	}
}

// UncleanLeaderFound reports that a partition was still recovering from an unclean election when this
// controller became active. Committed records may be lost. An earlier controller may have reported the
// same election.
type UncleanLeaderFound controller.UncleanElection

// Kind returns the event's name.
func (UncleanLeaderFound) Kind() string { return "unclean-leader-found" }

// Level returns the event's severity.
func (UncleanLeaderFound) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the event's attributes.
func (e UncleanLeaderFound) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int("leader", int(e.Leader))}
}

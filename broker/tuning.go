package broker

import (
	"cmp"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// tunedDisk applies the tuning to a log directory's configuration.
func tunedDisk(t *tune.Params, c logdir.Config) logdir.Config {
	c.JournalBytes, c.JournalBlockBytes, c.InlineBytesMax = t.JournalBytes, t.JournalBlockBytes, t.InlineBytesMax
	c.DirectFilesMax, c.HandlesMax = t.DirectFilesMax, cmp.Or(t.HandlesMax, c.HandlesMax)
	c.MarksBytes, c.MarksInterval, c.BackgroundSyncInterval = t.MarksBytes, t.MarksInterval, t.BackgroundSyncInterval
	return c
}

// tunedReserveBytes returns the size of the metadata log's reserve, which shrinks with the journal.
func tunedReserveBytes(t *tune.Params) int64 {
	return cmp.Or(t.JournalBlockBytes/2, metadataReserveBytes)
}

// tunedTopic applies the tuning to a topic's configuration.
func tunedTopic(t *tune.Params, layers config.Layers, c config.Topic) config.Topic {
	if t.SegmentBytesMax <= 0 || layers.Topic == nil {
		return c
	}
	if _, overridden := layers.Topic.Get("internal.segment.bytes"); !overridden {
		c.SegmentBytes = min(c.SegmentBytes, t.SegmentBytesMax)
	}
	return c
}

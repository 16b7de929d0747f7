package config

import (
	"strings"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// HeartbeatsTopic is the topic that receives a cluster's own heartbeats.
const HeartbeatsTopic = "heartbeats"

// Policy names remote and internal topics, as MirrorMaker's replication policies do.
type Policy struct {
	// Identity selects IdentityReplicationPolicy, which adds an alias only to heartbeat topics.
	Identity bool
	// Separator follows an alias in a remote topic. InternalSeparator is used in internal topics.
	Separator, InternalSeparator string
}

func (p Policy) keepsName(topic string) bool {
	return p.Identity && !strings.HasSuffix(topic, HeartbeatsTopic)
}

// Remote returns the name that a topic of the source cluster has in a target cluster.
func (p Policy) Remote(source, topic string) string {
	if p.keepsName(topic) {
		return topic
	}
	return source + p.Separator + topic
}

// CameFrom reports whether the name of a topic shows that its records passed through a cluster.
// It looks for the whole alias, so an alias may contain the separator.
func (p Policy) CameFrom(alias, topic string) bool {
	return !p.keepsName(topic) && strings.Contains(p.Separator+topic, p.Separator+alias+p.Separator)
}

// IsHeartbeats reports whether a topic holds heartbeats of any cluster.
func (p Policy) IsHeartbeats(topic string) bool {
	return strings.HasSuffix(p.Separator+topic, p.Separator+HeartbeatsTopic)
}

// Checkpoints returns the topic of a target cluster that holds the checkpoints of a source.
func (p Policy) Checkpoints(source string) string {
	return source + p.InternalSeparator + "checkpoints" + p.InternalSeparator + "internal"
}

// IsInternal reports whether a topic belongs to Kafka or to MirrorMaker, and is never copied.
func (p Policy) IsInternal(topic string) bool {
	own := strings.HasPrefix(topic, "mm2") && (strings.HasSuffix(topic, ".internal") || strings.HasSuffix(topic, p.InternalSeparator+"internal"))
	return own || topic == mirrorinfo.Topic || strings.HasPrefix(topic, "__") || strings.HasPrefix(topic, ".") || strings.HasSuffix(topic, p.Checkpoints(""))
}

package config

import (
	"strings"

	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// mirrorEntries returns the properties of mirror topics. They are described only if they are set.
func mirrorEntries() []Entry {
	const managed = " The command moldau mirror sets this property."
	return []Entry{
		{Name: mirrorapi.StateConfig, Type: String, Scope: ScopeTopic, Default: value(""), Dynamic: Cluster, Importance: Low,
			Valid: oneOf{"", "starting", "following", "stopping", "promoted", "reversing"},
			Doc:   "The state of a mirror topic. Unless it is empty or promoted, the topic rejects producers and its retention follows the source." + managed},
		{Name: mirrorapi.SourceConfig, Type: String, Scope: ScopeTopic, Default: value(""), Dynamic: Cluster, Importance: Low,
			Doc: "The IDs of the cluster and the topic that a mirror topic follows." + managed},
		{Name: mirrorapi.EndsConfig, Type: String, Scope: ScopeTopic, Default: value(""), Dynamic: Cluster, Importance: Low,
			Doc: "The offsets at which the partitions of a promoted topic stopped following their source." + managed},
		{Name: mirrorapi.RewindConfig, Type: String, Scope: ScopeTopic, Default: value(""), Dynamic: Cluster, Importance: Low,
			Doc: "The truncations with which a former source became a mirror topic, as partition:offset:epoch." + managed},
	}
}

// unsetMirrorEntry reports whether e is a property of mirror topics that the topic does not have.
func (l *Layers) unsetMirrorEntry(e *Entry) bool {
	return strings.HasPrefix(e.Name, mirrorapi.ConfigPrefix) && l.topicValue(e.Name) == ""
}

func (l *Layers) topicValue(name string) string {
	return l.effective(table.byTopic[name]).Text
}

// mirrored reports whether the topic is a mirror topic.
func (l *Layers) mirrored() bool {
	return mirrorapi.State(l.topicValue(mirrorapi.StateConfig)).ReadOnly()
}

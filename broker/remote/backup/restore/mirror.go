package restore

import (
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// mirrored reports whether a topic is a mirror topic. Its source or its promotion ends its open
// transactions, and a marker of the restore would take an offset that belongs to the source.
func (d *download) mirrored(topic string) bool {
	return mirrorState(d.Image, topic).ReadOnly()
}

func mirrorState(img *metaimage.Image, topic string) mirrorapi.State {
	state, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}, mirrorapi.StateConfig)
	return mirrorapi.State(state.Value)
}

package backupapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// MarkDrill adds an empty field to the tags of ApiVersions. In a request, it asks whether the cluster has
// DrillProperty. In the response, it confirms that.
func MarkDrill(tags *kmsg.Tags) { tags.Set(extension.TagDrill, nil) }

// HasDrill reports whether the tags of ApiVersions have the field of MarkDrill.
func HasDrill(tags *kmsg.Tags) bool {
	return extension.Has(tags, extension.TagDrill)
}

package backupapi

import "github.com/twmb/franz-go/pkg/kmsg"

// MarkDrill adds an empty field to the tags of ApiVersions. In a request, it asks whether the cluster has
// DrillProperty. In the response, it confirms that.
func MarkDrill(tags *kmsg.Tags) { tags.Set(tag, nil) }

// HasDrill reports whether the tags of ApiVersions have the field of MarkDrill.
func HasDrill(tags *kmsg.Tags) (found bool) {
	tags.Each(func(key uint32, _ []byte) { found = found || key == tag })
	return found
}

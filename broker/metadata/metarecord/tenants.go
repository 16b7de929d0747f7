package metarecord

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// SetTenantUsage adds a tenant usage report to the tags of a heartbeat or its response.
func SetTenantUsage(tags *kmsg.Tags, report []byte) {
	tags.Set(extension.TagTenantUsage, report)
}

// TenantUsage reads what SetTenantUsage wrote.
func TenantUsage(tags *kmsg.Tags) (report []byte, ok bool) {
	return extension.Lookup(tags, extension.TagTenantUsage)
}

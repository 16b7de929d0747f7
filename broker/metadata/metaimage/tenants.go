package metaimage

import "github.com/moldau/moldau/internal/protocol/tenant"

// ResourceTenant is the type of the config resources that describe tenants. Kafka has no such type.
const ResourceTenant ResourceType = tenant.ResourceType

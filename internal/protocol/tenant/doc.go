// Package tenant defines tenants and topic policies: their properties, their validation, and the
// ACLs that a tenant's members get.
//
// A tenant is a config resource of type ResourceType, so it is managed with DescribeConfigs,
// IncrementalAlterConfigs and ListConfigResources. The resource with the empty name holds the topic
// policy of the whole cluster. The brokers and the administrative clients share this package. It
// enforces nothing itself.
package tenant

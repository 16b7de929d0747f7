// Package acl evaluates access control lists with the semantics of Apache Kafka's
// StandardAuthorizer. In addition, an ACL for Group:NAME applies to the callers in that user group.
//
// It neither authenticates callers nor stores ACLs. The broker gets its ACLs from the metadata, and
// services get them from DescribeAcls.
//
// The numeric values of operations, resource types, pattern types and permissions are those of the
// Kafka protocol.
package acl

package service

import "github.com/moldau/moldau/acl"

// Right returns an ACL that allows an operation on one resource, for use in Definition.Rights.
func Right(operation acl.Operation, on acl.ResourceType, name string) acl.Rule {
	return acl.Rule{Resource: on, Name: name, Pattern: acl.Literal, Operation: operation}
}

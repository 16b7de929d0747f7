// Package acl implements "moldau acl", which adds, lists, removes and checks
// ACLs.
package acl

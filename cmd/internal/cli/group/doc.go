// Package group implements "moldau group", which lists, describes and deletes
// consumer groups and resets their offsets.
package group

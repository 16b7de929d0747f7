// Package groups defines the scenarios of consumer groups, share groups and streams groups.
package groups

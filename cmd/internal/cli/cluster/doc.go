// Package cluster implements "moldau cluster", which shows the status of a
// cluster and changes the voters of the metadata quorum.
package cluster

// Package scrape renders the Prometheus configuration for the nodes and services of a cluster.
//
// The label job of a target is its kind, because the alerts and dashboards of deploy/monitoring select
// by that label. The configuration names the files with credentials, and contains no secrets.
package scrape

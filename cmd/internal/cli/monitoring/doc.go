// Package monitoring implements "moldau monitoring", which exports the Grafana
// dashboards and the Prometheus configuration.
package monitoring

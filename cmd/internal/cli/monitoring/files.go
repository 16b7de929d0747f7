package monitoring

import (
	"github.com/moldau/moldau/deploy/monitoring"
	"github.com/moldau/moldau/internal/client/health/scrape"
)

const configFile = "prometheus/prometheus.yml"

// Files returns the Prometheus configuration for some targets, the alerting rules and the Grafana
// dashboards. The keys are relative paths with slashes.
func Files(config scrape.Config) (map[string][]byte, error) {
	files, err := monitoring.Files()
	if err != nil {
		return nil, err
	}
	files[configFile] = config.Render()
	return files, nil
}

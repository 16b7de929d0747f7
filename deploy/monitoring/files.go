package monitoring

import "github.com/moldau/moldau/internal/client/health/scrape"

// Files returns the Prometheus and Grafana files, keyed by path.
func Files() (map[string][]byte, error) {
	files := map[string][]byte{
		"prometheus/prometheus.yml": scrape.Local().Render(), "prometheus/alerts.yml": []byte(rules()), "prometheus/alerts_test.yml": []byte(ruleTests()),
	}
	for _, d := range dashboards() {
		text, err := d.render()
		if err != nil {
			return nil, err
		}
		files["grafana/"+d.id+".json"] = text
	}
	text, err := profilesDashboard()
	files["grafana/moldau-profiles.json"] = text
	return files, err
}

package clusterinit

import (
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/health/scrape"
)

// releasedDigests has the files that version 0.5.0 wrote for every cluster, by their base names.
func releasedDigests() map[string]string {
	return map[string]string{
		"moldau-cluster.json":     "3807d8c15a214549bb61eefeb0024ff2dc80a9c6c349aba449c40bb154dcc79a",
		"moldau-connect.json":     "ec63599662878db4d25110653a4dc6ec7b8013cca4a21b83e8930382ce37cd8c",
		"moldau-groups.json":      "37075b51c16feacf871981c7a391620f0ec7420f182ea24d795b26608a5a96f5",
		"moldau-mirrors.json":     "d390432e3c3ea2c0d6af3c536b21c5f57f53aca0c25db46e44718de194cb6d07",
		"moldau-node.json":        "d294baf3020821dbd48b2247acd502befcde96c87ff1dff78e970c33dd98d07e",
		"moldau-profiles.json":    "43357adae75677db5eb523e24bcee601f81056378b911d5fe6dab79c28261b1b",
		"moldau-quorum-disk.json": "18ce274021b40eebc7a9cecf5029850acb04b16765b9a4d4f377f6ef9dbb3e48",
		"moldau-services.json":    "df27321f02355d0c5281007c8e16e4a1d222a0f2e5845a12bd601ffcc5534982",
		"moldau-sql.json":         "240d03e4d955f884d803cda73efdc3f87c69a45de665bfaf646230f23789bd47",
		"moldau-tier.json":        "f32a919c265a571a061c6ed9d30b5cf61a217481666e8035b9d805feef1e538d",
		"moldau-topics.json":      "960bdc562e3ada4cdf93ee723af16c2bdac5208c581b4ae29ef40f94d8332db5",
		"alerts.yml":              "ccb184b7bf31deaa369d288e5f63fa7f51da099178443fe2bb44f2dc323158c4",
		"alerts_test.yml":         "747568e538a2a99c2e60e3a6984ee96b0364696131612faea13adbb04594f21e",
		"install.sh":              "65c5d29c189605047f87b420c7f44548ff4e4386d95634260b92007a77811d83",
		"moldau.service":          "610348f905b1199fe056922d134a90a893435afc7207b21f1bca00a9d59ec30f",
		"logrotate.conf":          "477993b5da5818bed5ad3bc58c2758f8fa9bbe3c71af3618768342b05355baff",
	}
}

// releasedRecord returns the record that version 0.5.0 would have stored. files is what this version generates.
func (r renderer) releasedRecord(files tree) record {
	all, digests := record{}, releasedDigests()
	for name, text := range recordOf(files) { //det:ok fills a map
		switch base := path.Base(name); {
		case digests[base] != "":
			all[name] = digests[base]
		case base == "prometheus.yml":
			all[name] = summary(name, r.releasedScrapeConfig())
		case base == "identity":
			all[name] = text
		case isProperties(name):
			all[name] = withoutLaterProperties(text)
		}
	}
	return all
}

func withoutLaterProperties(text string) string {
	isLater := func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return name == "moldau.audit.topic" || strings.HasPrefix(name, "moldau.connector.") ||
			strings.HasPrefix(name, "# Connectors reach") || strings.HasPrefix(name, "# Iceberg tables")
	}
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), isLater), "")
}

func (r renderer) releasedScrapeConfig() string {
	var t text
	t.line(`# Scrapes the nodes and the services of the cluster %s.
# The alerts and dashboards depend on the label job.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:`, r.Name)
	for _, kind := range append([]string{scrape.Node}, r.Services...) {
		t.line(`  - job_name: %s
    scheme: https
    authorization: {credentials_file: "metrics-token"}
    tls_config: {ca_file: "ca.pem"}
    static_configs:
      - targets:`, kind)
		for _, target := range r.scrapeConfig().Targets {
			if target.Kind == kind {
				t.line("          - %q", target.Address)
			}
		}
	}
	return t.String()
}

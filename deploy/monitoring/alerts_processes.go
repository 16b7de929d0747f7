package monitoring

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/health/scrape"
)

// serviceJobs returns the label matcher for the targets of all services.
func serviceJobs() string { return `job=~"` + strings.Join(scrape.Services(), "|") + `"` }

// allJobs returns the label matcher for the targets of nodes, services and other jobs.
func allJobs(others ...string) string {
	return `job=~"` + strings.Join(slices.Concat([]string{scrape.Node}, scrape.Services(), others), "|") + `"`
}

// processAlerts returns the alerts for processes that die, and for scrapes that would hide other alerts.
func processAlerts() []alert {
	const target, labels = `instance="a",job="sql"`, `instance="a" job="sql"`
	services := "up{" + serviceJobs() + "}"
	return []alert{
		{"MoldauServiceDown", services + ` == 0 unless max_over_time(up{optional="true"}[1d]) == 0 ` +
			`unless on (cluster, host) up{job="moldau",host!=""} == 0`,
			"1m", "critical", "Service {{ $labels.job }} at {{ $labels.instance }} is unreachable",
			"Prometheus cannot scrape the service. " +
				"Either the service is down, or the scrape's address, certificate or credentials are wrong. " +
				"A target with the label optional is reported only if it was up within the last day. " +
				"If a node with the same label host is down too, only MoldauNodeDown fires.",
			"The page Status > Targets of Prometheus shows the error. `moldau doctor` shows why a service of a node has exited. If you have removed the service, export the configuration again.",
			`up{` + target + `}`, labels},
		{"MoldauServiceCrashed", `increase(moldau_service_exits_total[10m]) > 0`, "0m", "warning", "Service {{ $labels.service }} of {{ $labels.instance }} has exited",
			"A service that the node runs has crashed, was killed or could not start within the last ten minutes. The node restarts it.",
			"Search the node's log for `a service exited`, and read the lines before it. If the service ran out of memory, raise the node's memory limit or moldau.service.memory.bytes.",
			`moldau_service_exits_total{instance="a",service="sql"}`, `instance="a" service="sql"`},
		{"MoldauServiceNotReady", `moldau_service_unready > 0`, "5m", "critical", "Service {{ $labels.job }} at {{ $labels.instance }} is not ready",
			"The service is running, but is not ready for requests. Usually it cannot reach the cluster, or cannot read its state topic.",
			"The service's log and `moldau doctor` give the reason. Check the ACLs of the service's user.",
			`moldau_service_unready{` + target + `}`, labels},
		{"MoldauNodeCrashed", `moldau_unclean_start > 0 and time() - process_start_time_seconds < 900`, "0m", "warning", "{{ $labels.instance }} has restarted after a crash",
			"The broker has started within the last 15 minutes, and its previous process did not shut down cleanly.",
			"Read the end of the previous process's log, and search the kernel log for an out-of-memory kill. Stop nodes with SIGTERM, and give them time to exit.",
			`moldau_unclean_start{instance="a"}`, `instance="a"`},
		{"MoldauProcessRestarting", `changes(process_start_time_seconds[15m]) > 2 and up{` + allJobs() + `}`, "0m", "warning", "Process {{ $labels.job }} at {{ $labels.instance }} keeps restarting",
			"The node or service has restarted at least three times in 15 minutes. It may never be down for long enough to raise another alert.",
			"Its log shows why it exits.",
			`process_start_time_seconds{` + target + `}`, labels},
		{"MoldauScrapeReduced", `moldau_scrape_reduced > 0`, "5m", "warning", "Prometheus may not read all metrics of {{ $labels.job }} at {{ $labels.instance }}",
			"The scrape has no credentials, or its user may not describe the cluster. The service reports totals, so other alerts show (hidden) instead of the name of a connector, query or topic.",
			"Give the scrape a token or a user. See the section Secure the metrics in docs/how-to/monitor-with-prometheus.md.",
			`moldau_scrape_reduced{` + target + `}`, labels},
		{"MoldauClustersShareLabel", `sum by (cluster) (kafka_controller_kafkacontroller_activecontrollercount) > 1`,
			"10m", "warning", "{{ $value }} clusters have the same label",
			"Several active controllers have the same value of the label cluster, or none. " +
				"A healthy cluster can then hide the failure of another one.",
			"Give each cluster its own value. " +
				"See the section Monitor several clusters in docs/how-to/monitor-with-prometheus.md.",
			`kafka_controller_kafkacontroller_activecontrollercount{instance="a"}`, ""},
		{"MoldauCertificateExpiring", `moldau_certificate_not_after_seconds - time() < 14 * 86400`, "5m", "warning", "A certificate of {{ $labels.instance }} expires within 14 days",
			"Clients, other nodes and Prometheus will reject the listener's certificate when it has expired.",
			"Replace the certificate's file. The node reloads it without a restart.",
			`moldau_certificate_not_after_seconds{instance="a",listener="CLIENTS"}`, `instance="a" listener="CLIENTS"`},
	}
}

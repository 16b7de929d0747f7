package monitoring

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestAlertsOfSeveralClusters evaluates all rules for clusters that share a Prometheus server and their host names.
func TestAlertsOfSeveralClusters(t *testing.T) {
	const test = `rule_files: [alerts.yml]
tests:
  - name: a dead host
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",job="moldau",host="h",instance="h:1"}', values: 0x20}
      - {series: 'up{cluster="a",job="sql",host="h",instance="h:2"}', values: 0x20}
      - {series: 'up{cluster="a",job="connect",host="h",instance="h:3"}', values: 0x20}
      - {series: 'moldau_balancer_finding_blocked{cluster="a",kind="dead-broker"}', values: 1x20}
      - {series: 'up{cluster="b",job="sql",host="h",instance="h:4"}', values: 0x20}
      - {series: 'up{cluster="c",job="moldau",instance="without-host:1"}', values: 0x20}
      - {series: 'up{cluster="c",job="sql",instance="other:2"}', values: 0x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (cluster, alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{cluster="a",alertname="MoldauNodeDown"}', value: 1}
          - {labels: '{cluster="b",alertname="MoldauServiceDown"}', value: 1}
          - {labels: '{cluster="c",alertname="MoldauNodeDown"}', value: 1}
          - {labels: '{cluster="c",alertname="MoldauServiceDown"}', value: 1}
  - name: the state of b does not hide the failures of a
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="a"}', values: 0x20}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="b"}', values: 1x20}
      - {series: 'moldau_backup_age_seconds{cluster="a"}', values: 1000x20}
      - {series: 'moldau_backup_interval_seconds{cluster="a"}', values: 60x20}
      - {series: 'moldau_backup_age_seconds{cluster="b"}', values: 1000x20}
      - {series: 'moldau_backup_interval_seconds{cluster="b"}', values: 3600x20}
      - {series: 'moldau_unreachable_controllers{cluster="a"}', values: 1x20}
      - {series: 'up{cluster="b",job="moldau"}', values: 0x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (cluster, alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{cluster="a",alertname="MoldauNoActiveController"}', value: 1}
          - {labels: '{cluster="a",alertname="MoldauBackupOld"}', value: 1}
          - {labels: '{cluster="a",alertname="MoldauControllerUnreachable"}', value: 1}
          - {labels: '{cluster="b",alertname="MoldauNodeDown"}', value: 1}
`
	promtool, file := peer.Program(t, "promtool"), filepath.Join(export(t), "prometheus", "clusters_test.yml")
	if err := os.WriteFile(file, []byte(test), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(promtool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestManualRoutesAlerts gives the manual's configuration to Alertmanager's own tool.
func TestManualRoutesAlerts(t *testing.T) {
	amtool, file := peer.Program(t, "amtool"), filepath.Join(t.TempDir(), "alertmanager.yml")
	page, err := os.ReadFile("../../docs/how-to/monitor-with-prometheus.md")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, regexp.MustCompile("(?m)^route:[^`]*").Find(page), 0o600); err != nil {
		t.Fatal(err)
	}
	for labels, want := range map[string]string{
		"cluster=prod severity=critical": "pager",
		"cluster=prod severity=warning":  "chat",
		"cluster=test severity=critical": "chat",
	} {
		args := append([]string{"config", "routes", "test", "--config.file=" + file}, strings.Fields(labels)...)
		if out, err := exec.Command(amtool, args...).Output(); strings.TrimSpace(string(out)) != want {
			t.Errorf("%s: got %s (%v), want %s", labels, out, err, want)
		}
	}
}

package monitoring

import (
	"fmt"
	"strings"
)

// operatorJob is the job of the Kubernetes operator.
const operatorJob = "moldau-operator"

// operatorAlerts returns the alerts for the Kubernetes operator. They are not in alerts.yml, because
// they belong to no cluster, and would fire wherever no operator is installed.
func operatorAlerts() []alert {
	const target, source = `{job="` + operatorJob + `"}`, " This rule is in deploy/operator/install/monitoring.yaml."
	return []alert{
		{
			name: "MoldauOperatorDown", expr: `absent(up` + target + ` == 1)`, wait: "2m", severity: "critical", summary: "No Moldau operator is running",
			meaning: "Prometheus can scrape no instance of the Kubernetes operator. " +
				"Missing pods of nodes are not replaced, and certificates are not renewed." + source,
			action: "Run `kubectl describe pods --namespace moldau-system`. " +
				"An evicted node returns only when an operator runs.",
		},
		{
			name: "MoldauOperatorRestarting", expr: `changes(process_start_time_seconds` + target + `[15m]) > 2`, wait: "0m", severity: "warning", summary: "The operator {{ $labels.instance }} keeps restarting",
			meaning: "An instance of the Kubernetes operator has restarted at least three times in 15 minutes." + source,
			action:  "`kubectl logs --previous` shows why it exits. An operator exits if it cannot renew its Lease.",
		},
		{
			name: "MoldauManagedTopicDeleted", expr: `max(moldau_operator_deleted_topics` + target + `) > 0`,
			wait: "2m", severity: "critical", summary: "Topics that the operator manages were deleted",
			meaning: "Someone has deleted the topic of a KafkaTopic resource, with its records. " +
				"The operator does not create it again." + source,
			action: "`kubectl get kafkatopics --all-namespaces` shows the resources that are not ready. " +
				"Restore the topic if you need its records, and set the annotation that `kubectl describe` names.",
		},
	}
}

// operatorObjects returns the manifests with which the Prometheus operator monitors the Moldau operator.
func operatorObjects() string {
	spec := strings.ReplaceAll(strings.TrimSpace(ruleGroup(operatorJob, operatorAlerts())), "\n", "\n  ")
	return fmt.Sprintf(`# Generated from deploy/monitoring/operator.go. These objects need the Prometheus operator.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: moldau-operator, namespace: moldau-system}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: moldau-operator}
  podMetricsEndpoints:
    - port: metrics
      # The alerts and dashboards expect this job name, and an instance that survives a restart.
      relabelings:
        - {action: replace, targetLabel: job, replacement: %s}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: moldau-operator, namespace: moldau-system}
spec:
  %s
`, operatorJob, spec)
}

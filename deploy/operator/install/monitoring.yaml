# Generated from deploy/monitoring/operator.go. These objects need the Prometheus operator.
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
        - {action: replace, targetLabel: job, replacement: moldau-operator}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: moldau-operator, namespace: moldau-system}
spec:
  groups:
    - name: moldau-operator
      rules:
        - alert: MoldauOperatorDown
          expr: absent(up{job="moldau-operator"} == 1)
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: "No Moldau operator is running"
            description: "Prometheus can scrape no instance of the Kubernetes operator. Missing pods of nodes are not replaced, and certificates are not renewed. This rule is in deploy/operator/install/monitoring.yaml. Run `kubectl describe pods --namespace moldau-system`. An evicted node returns only when an operator runs."
        - alert: MoldauOperatorRestarting
          expr: changes(process_start_time_seconds{job="moldau-operator"}[15m]) > 2
          for: 0m
          labels:
            severity: warning
          annotations:
            summary: "The operator {{ $labels.instance }} keeps restarting"
            description: "An instance of the Kubernetes operator has restarted at least three times in 15 minutes. This rule is in deploy/operator/install/monitoring.yaml. `kubectl logs --previous` shows why it exits. An operator exits if it cannot renew its Lease."
        - alert: MoldauManagedTopicDeleted
          expr: max(moldau_operator_deleted_topics{job="moldau-operator"}) > 0
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: "Topics that the operator manages were deleted"
            description: "Someone has deleted the topic of a KafkaTopic resource, with its records. The operator does not create it again. This rule is in deploy/operator/install/monitoring.yaml. `kubectl get kafkatopics --all-namespaces` shows the resources that are not ready. Restore the topic if you need its records, and set the annotation that `kubectl describe` names."

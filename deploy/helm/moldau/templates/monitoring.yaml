{{- $metrics := .Values.metrics }}
{{- $name := include "moldau.name" . }}
{{- $cluster := print .Release.Namespace "/" $name }}
{{- if $metrics.podMonitor.enabled }}
{{- range $component := include "moldau.services" . | splitList " " | concat (list "node") | compact }}
{{- $node := eq $component "node" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "moldau.metadata" (list $ (print "-" $component)) | nindent 2 }}
    {{- with $metrics.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "moldau.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  podMetricsEndpoints:
    - port: {{ $node | ternary "metrics" "http" }}
      interval: {{ $metrics.podMonitor.interval }}
      {{- with include "moldau.metricsSecret" $ }}
      authorization: {credentials: {name: {{ quote . }}, key: token}}
      {{- end }}
      {{- if and $.Values.tls.enabled (not $node) }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}-{{ $component }}.{{ include "moldau.domain" $ }}
        ca: {secret: {name: {{ include "moldau.servicesTLSSecret" $ | quote }}, key: ca.crt}}
      {{- end }}
      # The alerts and dashboards expect these job names, and an instance that survives a restart.
      relabelings:
        - {targetLabel: job, replacement: {{ $node | ternary "moldau" $component }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        - {targetLabel: host, sourceLabels: [__meta_kubernetes_pod_node_name]}
        - {targetLabel: cluster, replacement: {{ quote $cluster }}}
{{- end }}
{{- end }}
{{- if $metrics.rules.enabled }}
{{- /* Each selector is limited to this cluster. Otherwise the rules of each release would report every cluster. */}}
{{- $scope := printf "{cluster=%q" $cluster }}
{{- $rules := .Files.Get "files/alerts.yml" | fromYaml }}
{{- range $rules.groups }}
{{- range .rules }}
{{- $expr := regexReplaceAll `\b((?:kafka|moldau)_\w+|up)\b` .expr (print "${1}" $scope "}") }}
{{- $_ := set . "expr" (replace (print $scope "}{") (print $scope ",") $expr) }}
{{- $_ = merge .labels (dict "namespace" $.Release.Namespace) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "moldau.metadata" (list . "") | nindent 2 }}
    {{- with $metrics.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}

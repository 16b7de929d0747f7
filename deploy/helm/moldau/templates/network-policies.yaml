{{- $policy := .Values.networkPolicy }}
{{- if $policy.enabled }}
{{- $release := dict "podSelector" (dict "matchLabels" (include "moldau.selector" . | fromYaml)) }}
{{- $clients := prepend ($policy.clients | default (list (dict "podSelector" dict))) $release }}
{{- $monitoring := $policy.monitoring | default list }}
{{- range $component := include "moldau.services" . | splitList " " | concat (list "node") | compact }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "moldau.metadata" (list $ (print "-" $component)) | nindent 2 }}
spec:
  podSelector: &pods
    matchLabels:
      {{- include "moldau.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  policyTypes: [Ingress]
  ingress:
    {{- if eq $component "node" }}
    - {ports: [{port: 9092}], from: {{ toJson $clients }}}
    - {ports: [{port: 9093}], from: [{podSelector: *pods}]}
    - {ports: [{port: 9644}], from: {{ prepend $monitoring $release | toJson }}}
    {{- if ne $.Values.external.type "None" }}
    # A load balancer can replace the client's address, so loadBalancerSourceRanges restricts this port.
    - {ports: [{port: 9094}]}
    {{- end }}
    {{- else }}
    - {ports: [{port: {{ include "moldau.servicePort" $component }}}], from: {{ concat $clients $monitoring | toJson }}}
    {{- end }}
{{- end }}
{{- end }}

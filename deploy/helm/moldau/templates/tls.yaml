{{- $tls := .Values.tls }}
{{- if and $tls.enabled (not $tls.existingSecret) }}
{{- $name := include "moldau.name" . }}
{{- $domain := include "moldau.domain" . }}

{{- /* Nodes and services have separate certificates, so that a service cannot impersonate a node. */}}
{{- $hosts := dict }}
{{- $services := include "moldau.services" . | splitList " " | compact }}
{{- range $group, $members := dict "nodes" (list "") "services" $services }}
{{- $list := concat (list (printf "*.%s-%s.%s" $name $group $domain) "localhost") $tls.extraHosts }}
{{- range $members }}
{{- $service := print $name "-" . | trimSuffix "-" }}
{{- $list = concat $list (list $service (print $service "." $.Release.Namespace) (print $service "." $.Release.Namespace ".svc") (print $service "." $domain)) }}
{{- end }}
{{- if has "rest" $members }}{{ $list = append $list (print $name "-rest-peers." $domain) }}{{ end }}
{{- if eq $group "nodes" }}
{{- $list = concat $list $.Values.external.hosts }}
{{- with $.Values.external.domain }}{{ $list = append $list (print "*." .) }}{{ end }}
{{- end }}
{{- if $members }}{{ $_ := set $hosts $group (include "moldau.splitHosts" $list | fromJson) }}{{ end }}
{{- end }}

{{- if $tls.certManager.enabled }}
{{- include "moldau.certManager" (list . $hosts) }}
{{- else }}
{{- include "moldau.generatedCertificates" (list . $hosts) }}
{{- end }}
{{- end }}

{{- $external := .Values.external }}
{{- with ($external.tls).issuerRef }}
{{- $list := concat $external.hosts ($external.tls.extraHosts | default list) }}
{{- with $external.domain }}{{ $list = append $list (print "*." .) }}{{ end }}
{{- $hosts := include "moldau.splitHosts" $list | fromJson }}
---
# A public CA signs neither internal names nor client certificates.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "moldau.metadata" (list $ "-external") | nindent 2 }}
spec:
  secretName: {{ include "moldau.externalTLSSecret" $ }}
  {{- with $hosts.names }}
  dnsNames: {{ toJson . }}
  {{- end }}
  {{- with $hosts.ips }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: [digital signature, key encipherment, server auth]
  issuerRef: {{ toJson . }}
{{- end }}

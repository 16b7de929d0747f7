{{/* The scheme of the services' URLs. */}}
{{- define "moldau.scheme" -}}
{{ if .Values.tls.enabled }}https{{ else }}http{{ end }}
{{- end -}}

{{/* The secret with the token that reads metrics, or nothing. The chart generates the token if it generates the passwords. */}}
{{- define "moldau.metricsSecret" -}}
{{- if .Values.metrics.existingSecret -}}
{{ .Values.metrics.existingSecret }}
{{- else if and .Values.auth.enabled (not .Values.auth.existingSecret) -}}
{{ include "moldau.name" . }}-metrics
{{- end -}}
{{- end -}}

{{/*
"true" if Helm can read the cluster's objects. A list is then never empty, even in a namespace that does not exist yet.
The capabilities do not show this, because Argo CD passes those of the cluster.
*/}}
{{- define "moldau.seesCluster" -}}
{{ if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}true{{ end }}
{{- end -}}

{{/*
The value auto enables a protection. This template rejects auto unless the cluster is new or already has that protection.
The volumes count as a cluster, because they outlive a release.
*/}}
{{- define "moldau.checkAuto" -}}
{{- $name := include "moldau.name" . }}{{ $namespace := .Release.Namespace }}{{ $missing := list -}}
{{- $installed := (lookup "v1" "ConfigMap" $namespace (print $name "-security")).data | default dict -}}
{{- range list "tls" "auth" "networkPolicy" -}}
{{- if and (eq (toString (get $.Values .).enabled) "auto") (ne (get $installed .) "true") -}}
{{- $missing = append $missing (print . ".enabled=false") -}}
{{- end -}}
{{- end -}}
{{- if $missing -}}
{{- $names := join ", " $missing | replace "=false" "" -}}
{{- if not (include "moldau.seesCluster" .) -}}
{{- fail (printf "Argo CD and helm template cannot see whether this cluster exists, so set %s to true or false: true secures a new cluster, and false keeps an open cluster open" $names) -}}
{{- else if or (lookup "apps/v1" "StatefulSet" $namespace $name) (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" $name)) -}}
{{- fail (printf "this cluster exists, and the secure default of %s could lock out its clients: set each to true or false. If the cluster runs without them, keep it so with --set %s" $names (join "," $missing)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Rejects secrets that each rendering would generate again, which locks out all clients and nodes. */}}
{{- define "moldau.checkGenerated" -}}
{{- $v := .Values }}{{ $remedies := list -}}
{{- if and $v.tls.enabled (not (or $v.tls.existingSecret $v.tls.certManager.enabled)) -}}
{{- $remedies = append $remedies "tls.existingSecret or tls.certManager.enabled" -}}
{{- end -}}
{{- if and $v.auth.enabled (not $v.auth.existingSecret) }}{{ $remedies = append $remedies "auth.existingSecret" }}{{ end -}}
{{- if and $remedies (not (include "moldau.seesCluster" .)) -}}
{{- fail (printf "Argo CD and helm template cannot read the installed secrets, and would replace them each time: set %s, or let Helm read the cluster with --dry-run=server" (join ", and " $remedies)) -}}
{{- end -}}
{{- end -}}

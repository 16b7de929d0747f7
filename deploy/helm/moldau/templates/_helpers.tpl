{{/* The prefix of all object names. A long name is shortened, so that the labels of pods stay within 63 characters. */}}
{{- define "moldau.name" -}}
{{- $name := .Values.fullnameOverride | default (contains "moldau" .Release.Name | ternary .Release.Name (print .Release.Name "-moldau")) | replace "." "-" -}}
{{- if gt (len $name) 40 -}}
{{ trunc 33 $name | trimSuffix "-" }}-{{ sha256sum $name | trunc 6 }}
{{- else -}}
{{ $name }}
{{- end -}}
{{- end -}}

{{/* The DNS suffix of the release's services. */}}
{{- define "moldau.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The labels that select the release's pods. Selectors are immutable, so these labels must never change. */}}
{{- define "moldau.selector" -}}
app.kubernetes.io/name: moldau
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* The metadata of an object. The arguments are the root context and the suffix of the name. The labels come last. */}}
{{- define "moldau.metadata" -}}
{{- $ := first . -}}
name: {{ include "moldau.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "moldau.selector" $ | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
{{- end -}}

{{/* The names of the enabled services, separated by spaces. */}}
{{- define "moldau.services" -}}
{{- $names := list -}}
{{- range $name, $service := .Values.services -}}
{{- if $service.enabled }}{{ $names = append $names $name }}{{ end -}}
{{- end -}}
{{ join " " $names }}
{{- end -}}

{{/* The security protocol of all Kafka listeners. */}}
{{- define "moldau.protocol" -}}
{{ if .Values.auth.enabled }}SASL_{{ end }}{{ if .Values.tls.enabled }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end -}}

{{- define "moldau.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "moldau.name" .) "-auth") }}
{{- end -}}

{{- define "moldau.nodesTLSSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "moldau.name" .) "-nodes-tls") }}
{{- end -}}

{{- define "moldau.servicesTLSSecret" -}}
{{ .Values.tls.existingServicesSecret | default (print (include "moldau.name" .) "-services-tls") }}
{{- end -}}

{{/* The fields that all containers share. */}}
{{- define "moldau.container" -}}
{{- $why := "set image.repository and image.tag to your own Moldau image; no public image exists" -}}
image: {{ print (required $why .Values.image.repository) ":" (include "moldau.value" (required $why .Values.image.tag)) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* The fields that all pods share. */}}
{{- define "moldau.pod" -}}
# Service links would define variables that start with KAFKA_ or MOLDAU_.
enableServiceLinks: false
terminationGracePeriodSeconds: 120
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The variables with which the moldau command connects to the cluster. The arguments are the root context and a user. */}}
{{- define "moldau.clientEnv" -}}
{{- $ := first . -}}
- {name: MOLDAU_BROKERS, value: "{{ include "moldau.name" $ }}.{{ include "moldau.domain" $ }}:9092"}
{{- if $.Values.tls.enabled }}
- {name: MOLDAU_TLS_CA, value: /etc/moldau/tls/ca.crt}
{{- end }}
{{- if $.Values.auth.enabled }}
- {name: MOLDAU_USER, value: {{ last . }}}
- {name: MOLDAU_PASSWORD_FILE, value: /etc/moldau/{{ last . }}/password}
{{- end }}
{{- end -}}

{{/* A volume with one password. The arguments are the root context, the volume's name and the key. */}}
{{- define "moldau.passwordVolume" -}}
- name: {{ index . 1 }}
  secret:
    secretName: {{ include "moldau.authSecret" (first .) | quote }}
    items: [{key: {{ last . }}, path: password}]
{{- end -}}

{{/*
The affinity of pods, as JSON. The arguments are the root context, the component and the user's affinity.
The scheduler ignores all soft spread constraints for a host without the zone label, so anti-affinity separates the pods.
*/}}
{{- define "moldau.affinity" -}}
{{- $labels := set (include "moldau.selector" (first .) | fromYaml) "app.kubernetes.io/component" (index . 1) -}}
{{- $term := dict "weight" 50 "podAffinityTerm" (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $labels)) -}}
{{- $affinity := last . | default dict | deepCopy }}{{ $anti := $affinity.podAntiAffinity | default dict -}}
{{- $preferred := "preferredDuringSchedulingIgnoredDuringExecution" -}}
{{- $_ := set $anti $preferred (append (get $anti $preferred | default list) $term) -}}
{{ set $affinity "podAntiAffinity" $anti | toJson }}
{{- end -}}

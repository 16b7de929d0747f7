{{/* A service account, unless the values name an existing one. The arguments are the root context, the name's suffix and those values. */}}
{{- define "moldau.serviceAccount" -}}
{{- $own := last . }}
{{- if not $own.serviceAccountName }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "moldau.metadata" (initial .) | nindent 2 }}
  {{- with $own.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- else if $own.serviceAccountAnnotations }}
{{- fail (printf "the chart does not manage the service account %s: annotate it yourself, or remove serviceAccountName" $own.serviceAccountName) }}
{{- end }}
{{- end -}}

{{/*
The service account of a service, or nothing for the namespace's default account. The arguments are the root context and the service's name.
A service that is installed with the default account keeps it until the values choose another, because it may have a cloud identity.
*/}}
{{- define "moldau.serviceAccountOf" -}}
{{- $ := first . }}{{ $own := get $.Values.services (last .) }}{{ $name := print (include "moldau.name" $) "-" (last .) -}}
{{- $installed := lookup "apps/v1" "StatefulSet" $.Release.Namespace $name -}}
{{- if or (not $installed) (dig "spec" "template" "spec" "serviceAccountName" "" $installed) (pick $own "serviceAccountName" "serviceAccountAnnotations") -}}
{{ $own.serviceAccountName | default $name }}
{{- end -}}
{{- end -}}

{{/* Whether pods need their token for Vault or for the user's purposes. The arguments are their values and their annotations. */}}
{{- define "moldau.mountsToken" -}}
{{- $own := first . -}}
{{- $injected := has (get (last . | default dict) "vault.hashicorp.com/agent-inject" | lower) (list "true" "t" "1") -}}
{{ or $own.mountServiceAccountToken $injected (contains "auth=kubernetes" (toJson (list $own.config $own.env))) }}
{{- end -}}

{{/* The nodes' service account and its roles. The arguments are the root context, and whether pods read their Node and their Service. */}}
{{- define "moldau.rbac" -}}
{{- $ := first . }}{{ $name := include "moldau.name" $ }}{{ $account := $.Values.serviceAccountName | default $name | quote }}
{{- include "moldau.serviceAccount" (list $ "" $.Values) }}
{{- if index . 1 }}
{{- $global := print "moldau:" $.Release.Namespace ":" $name }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ quote $global }}}
rules: [{apiGroups: [""], resources: [nodes], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ quote $global }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $global }}}
subjects: [{kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote $.Release.Namespace }}}]
{{- end }}
{{- if index . 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "moldau.metadata" (list $ "") | nindent 2 }}
rules: [{apiGroups: [""], resources: [services], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "moldau.metadata" (list $ "") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote $.Release.Namespace }}}]
{{- end }}
{{- end -}}

{{/* The values of one external service, with their defaults, as JSON. The arguments are the root context and the node ID, or -1 for bootstrapping. */}}
{{- define "moldau.externalService" -}}
{{- $ := first . }}{{ $id := last . }}{{ $external := $.Values.external }}{{ $own := dict -}}
{{- if lt $id 0 -}}
{{- $own = $external.bootstrap | default dict -}}
{{- else if lt $id (len ($external.nodes | default list)) -}}
{{- $own = index $external.nodes $id | default dict -}}
{{- end -}}
{{- $nodePort := eq $external.type "NodePort" | ternary (add $external.nodePort 1 $id) 0 -}}
{{ merge (deepCopy $own) (dict "port" $external.port "nodePort" $nodePort) | toJson }}
{{- end -}}

{{/* The host and port that a node advertises to external clients. The arguments are the root context and the node ID. */}}
{{- define "moldau.externalAddress" -}}
{{- $ := first . }}{{ $external := $.Values.external }}{{ $own := include "moldau.externalService" . | fromJson -}}
{{- if $external.hosts -}}
{{- $host := index $external.hosts (last .) -}}
{{ contains ":" $host | ternary (print "[" $host "]") $host }}
{{- else if $external.domain -}}
{{ include "moldau.name" $ }}-{{ last . }}.{{ $external.domain }}
{{- else -}}
${kubernetes:address}
{{- end -}}
:{{ $own.advertisedPort | default (eq $external.type "NodePort" | ternary $own.nodePort $own.port) | int }}
{{- end -}}

{{/* The secret with the external listener's own certificate, or nothing. */}}
{{- define "moldau.externalTLSSecret" -}}
{{- with .Values.external.tls -}}
{{ if .issuerRef }}{{ include "moldau.name" $ }}-external-tls{{ else }}{{ .existingSecret | default "" }}{{ end }}
{{- end -}}
{{- end -}}

{{/*
The number of upgrades that have changed the external address of an installed node that is not a controller.
The pods' checksum cannot cover these nodes, because adding a node would then restart all nodes.
*/}}
{{- define "moldau.addressChanges" -}}
{{- $name := include "moldau.name" . }}{{ $changed := 0 -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-nodes") -}}
{{- if ne .Values.external.type "None" -}}
{{- range $id := untilStep (int .Values.controllers) (int .Values.replicas) 1 -}}
{{- with dig "data" (printf "%s-%d.properties" $name $id) "" $installed -}}
{{- if not (contains (printf "EXTERNAL://%s\n" (include "moldau.externalAddress" (list $ $id))) .) }}{{ $changed = 1 }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{ add $changed (dig "metadata" "annotations" "moldau/address-changes" "0" $installed) }}
{{- end -}}

{{/* Rejects values with which clients could not reach or verify each node. */}}
{{- define "moldau.checkExternal" -}}
{{- $v := .Values }}{{ $external := $v.external }}{{ $tls := $external.tls | default dict -}}
{{- if not (or $v.auth.enabled $external.allowUnauthenticated) -}}
{{- fail "external access requires auth.enabled, or external.allowUnauthenticated" -}}
{{- end -}}
{{- if and $external.hosts (lt (len $external.hosts) (int $v.replicas)) -}}
{{- fail "external.hosts must have one host for each node" -}}
{{- end -}}
{{- if and $tls.issuerRef $tls.existingSecret -}}
{{- fail "set external.tls.issuerRef or external.tls.existingSecret, not both" -}}
{{- end -}}
{{- if and $tls.issuerRef (not (or $external.hosts $external.domain $tls.extraHosts)) -}}
{{- fail "external.tls.issuerRef requires external.hosts, external.domain or external.tls.extraHosts" -}}
{{- end -}}
{{- if and $tls.extraHosts (not $tls.issuerRef) -}}
{{- fail "external.tls.extraHosts requires external.tls.issuerRef" -}}
{{- end -}}
{{- if and $v.tls.enabled (not (or $external.hosts $external.domain $v.tls.extraHosts $v.tls.existingSecret $tls.existingSecret $tls.issuerRef)) -}}
{{- fail "the certificate must contain the external addresses: set external.hosts, external.domain or tls.extraHosts" -}}
{{- end -}}
{{- $owners := dict -}}
{{- range $id := until (int $v.replicas) -}}
{{- $assigned := (include "moldau.externalService" (list $ $id) | fromJson).loadBalancerIP | default (toString $id) -}}
{{- $address := include "moldau.externalAddress" (list $ $id) | replace "${kubernetes:address}" $assigned | lower -}}
{{- if hasKey $owners $address -}}
{{- fail (printf "the nodes %d and %d would both advertise %s: give them different hosts, or different ports in external.nodes" (get $owners $address) $id $address) -}}
{{- end -}}
{{- $_ := set $owners $address $id -}}
{{- end -}}
{{- end -}}

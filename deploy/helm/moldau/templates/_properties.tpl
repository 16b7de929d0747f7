{{/* A value as text. Helm reads numbers as floats, and would print 604800000 as 6.048e+08. */}}
{{- define "moldau.value" -}}
{{- if kindIs "slice" . -}}
{{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "moldau.value" $item }}{{ end -}}
{{- else if and (kindIs "float64" .) (eq (floor .) .) -}}
{{- if gt . 9007199254740991.0 }}{{ fail (printf "the number %v is too large for Helm: put it in quotes" .) }}{{ end -}}
{{ int64 . }}
{{- else -}}
{{ . }}
{{- end -}}
{{- end -}}

{{/*
Copies properties into a dictionary as text. The arguments are the dictionary, a prefix and the properties.
Nested maps are flattened, because --set config.log.retention.hours=1 creates them.
*/}}
{{- define "moldau.flatten" -}}
{{- $into := first . }}{{ $prefix := index . 1 -}}
{{- range $name, $value := last . -}}
{{- if kindIs "map" $value -}}
{{- include "moldau.flatten" (list $into (print $prefix $name ".") $value) -}}
{{- else if not (kindIs "invalid" $value) -}}
{{- $_ := set $into (print $prefix $name) (include "moldau.value" $value) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* A properties file. The arguments are the defaults, the user's properties, and the properties that only the chart may set. */}}
{{- define "moldau.properties" -}}
{{- $all := first . -}}
{{- include "moldau.flatten" (list $all "" (index . 1)) -}}
{{- range $name, $value := last . -}}
{{- if hasKey $all $name }}{{ fail (printf "remove %s from config: the chart sets this property" $name) }}{{ end -}}
{{- $_ := set $all $name $value -}}
{{- end -}}
{{- range $name, $value := $all }}
{{ $name }}={{ toString $value | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{- end -}}
{{- end -}}

{{/* The properties of a node. The arguments are the root context and the node ID. */}}
{{- define "moldau.nodeProperties" -}}
{{- $ := first . }}{{ $id := last . }}{{ $v := $.Values -}}
{{- $name := include "moldau.name" $ }}{{ $protocol := include "moldau.protocol" $ -}}
{{- $suffix := print "." $name "-nodes." (include "moldau.domain" $) -}}
{{- $voters := list -}}
{{- range until (int $v.controllers) }}{{ $voters = append $voters (printf "%d@%s-%d%s:9093" . $name . $suffix) }}{{ end -}}
{{- $listeners := list "CLIENTS://:9092" }}{{ $advertised := list (printf "CLIENTS://%s-%d%s:9092" $name $id $suffix) -}}
{{- $protocols := list (print "CLIENTS:" $protocol) (print "CONTROLLER:" $protocol) -}}
{{- $voter := lt $id (int $v.controllers) -}}
{{- if $voter }}{{ $listeners = append $listeners "CONTROLLER://:9093" }}{{ end -}}
{{- if ne $v.external.type "None" -}}
{{- $listeners = append $listeners "EXTERNAL://:9094" }}{{ $protocols = append $protocols (print "EXTERNAL:" $protocol) -}}
{{- $advertised = append $advertised (print "EXTERNAL://" (include "moldau.externalAddress" .)) -}}
{{- end -}}
{{- $fixed := dict
  "node.id" $id
  "process.roles" ($voter | ternary "broker,controller" "broker")
  "log.dirs" "/var/lib/kafka/data/log"
  "listeners" (join "," $listeners)
  "advertised.listeners" (join "," $advertised)
  "listener.security.protocol.map" (join "," $protocols)
  "inter.broker.listener.name" "CLIENTS"
  "controller.listener.names" "CONTROLLER"
  "controller.quorum.voters" (join "," $voters)
  "moldau.http.listen" ":9644" -}}
{{- /* CPU throttling pauses a container for up to 100 ms at a time, so the timeouts are longer than the binary's defaults. */ -}}
{{- $defaults := dict "moldau.raft.heartbeat.ms" 1000 "moldau.raft.lease.ms" 1000 "controller.quorum.election.timeout.ms" 1000 "broker.session.timeout.ms" 3000 -}}
{{- /* Brokers read the registry's topic to validate schemas. */ -}}
{{- $registry := dict }}{{ include "moldau.flatten" (list $registry "" ((($v.services).registry).config | default dict)) -}}
{{- with get $registry "kafkastore.topic" }}{{ $_ := set $defaults "moldau.schema.registry.topic" . }}{{ end -}}
{{- if $v.tls.enabled -}}
{{- $_ := set $fixed "ssl.keystore.location" "/etc/moldau/tls/tls-combined.pem" -}}
{{- $_ = set $fixed "ssl.truststore.location" "/etc/moldau/tls/ca.crt" -}}
{{- end -}}
{{- if include "moldau.externalTLSSecret" $ -}}
{{- $_ := set $fixed "listener.name.external.ssl.keystore.location" "/etc/moldau/external-tls/tls-combined.pem" -}}
{{- end -}}
{{- if $v.auth.enabled -}}
{{- $users := list -}}
{{- range concat (list "admin" "node") $v.auth.superUsers }}{{ $users = append $users (print "User:" (trimPrefix "User:" .)) }}{{ end -}}
{{- $_ := set $fixed "super.users" (join ";" $users) -}}
{{- $_ = set $fixed "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" -}}
{{- $_ = set $defaults "sasl.enabled.mechanisms" "SCRAM-SHA-512,SCRAM-SHA-256" -}}
{{- end -}}
{{- if include "moldau.metricsSecret" $ }}{{ $_ := set $defaults "moldau.http.metrics.token.file" "/etc/moldau/metrics-token/token" }}{{ end -}}
{{- include "moldau.properties" (list $defaults $v.config $fixed) -}}
{{- end -}}

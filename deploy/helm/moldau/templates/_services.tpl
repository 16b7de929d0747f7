{{/* The HTTP port of a service, by name. */}}
{{- define "moldau.servicePort" -}}
{{ get (dict "console" 8080 "registry" 8081 "rest" 8082 "connect" 8083 "mirror" 8085 "sql" 8088 "balancer" 9090) . }}
{{- end -}}

{{/* The URL of a service, or nothing if it is disabled. The arguments are the root context and the service's name. */}}
{{- define "moldau.serviceURL" -}}
{{- $ := first . -}}
{{- if (get $.Values.services (last .)).enabled -}}
{{ include "moldau.scheme" $ }}://{{ include "moldau.name" $ }}-{{ last . }}.{{ include "moldau.domain" $ }}:{{ include "moldau.servicePort" (last .) }}
{{- end -}}
{{- end -}}

{{/*
"true" if the user's properties may give a service an identity. The arguments are the root context and the service's name.
A service counts the chart's certificate as a credential, although only brokers with ssl.client.auth accept it as one.
The chart waives the authentication of callers for that certificate, but never for the user's own credentials.
*/}}
{{- define "moldau.mayLendIdentity" -}}
{{- $v := (first .).Values }}{{ $properties := dict -}}
{{- include "moldau.flatten" (list $properties "" ((get $v.services (last .)).config | default dict)) -}}
{{- $ownCredentials := regexMatch "(?i)sasl|password|user\\.info|bearer|keystore|@" (toJson $properties) -}}
{{ if or $ownCredentials (regexMatch "(?i)client.{1,4}auth" (toJson (list $v.config $v.env))) }}true{{ end }}
{{- end -}}

{{/* The properties of a service. The arguments are the root context and the service's name. */}}
{{- define "moldau.serviceProperties" -}}
{{- $ := first . }}{{ $service := last . }}{{ $v := $.Values -}}
{{- $fixed := dict "listeners" (printf "%s://0.0.0.0:%s" (include "moldau.scheme" $) (include "moldau.servicePort" $service)) -}}
{{- $_ := set $fixed "security.protocol" (include "moldau.protocol" $) -}}
{{- $defaults := dict }}{{ $password := printf "${dir:/etc/moldau/moldau-%s:password}" $service -}}
{{- $registry := include "moldau.serviceURL" (list $ "registry") }}{{ $connect := include "moldau.serviceURL" (list $ "connect") -}}
{{- if eq $service "console" -}}
{{- $defaults = dict
  "moldau.console.name" $.Release.Name
  "schema.registry.url" $registry
  "connect.url" $connect
  "moldau.console.sql.url" (include "moldau.serviceURL" (list $ "sql"))
  "moldau.console.balancer.url" (include "moldau.serviceURL" (list $ "balancer")) -}}
{{- else if eq $service "rest" -}}
{{- $peers := printf "%s://%s-rest-peers.%s:8082" (include "moldau.scheme" $) (include "moldau.name" $) (include "moldau.domain" $) -}}
{{- $defaults = dict "schema.registry.url" $registry "moldau.rest.peers" $peers -}}
{{- else if eq $service "sql" -}}
{{- $defaults = dict "ksql.streams.state.dir" "/tmp/state" "ksql.schema.registry.url" $registry "ksql.connect.url" $connect -}}
{{- if and $registry $v.auth.enabled -}}
{{- $defaults = merge $defaults (dict
  "ksql.schema.registry.basic.auth.credentials.source" "USER_INFO"
  "ksql.schema.registry.basic.auth.user.info" (print "moldau-sql:" $password)) -}}
{{- end -}}
{{- end -}}
{{- if $v.tls.enabled -}}
{{- $_ := set $fixed "ssl.keystore.location" "/etc/moldau/tls/tls-combined.pem" -}}
{{- $_ = set $fixed "ssl.truststore.location" "/etc/moldau/tls/ca.crt" -}}
{{- end -}}
{{- if and $v.tls.enabled (not $v.auth.enabled) (not (include "moldau.mayLendIdentity" .)) -}}
{{- $_ = set $defaults "authentication.method" "NONE" -}}
{{- end -}}
{{- if $v.auth.enabled -}}
{{- $_ := set $defaults "authentication.method" "BASIC" -}}
{{- $_ = set $defaults "config.providers" "file,dir,env" -}}
{{- $_ = set $fixed "sasl.mechanism" "SCRAM-SHA-512" -}}
{{- $_ = set $fixed "sasl.jaas.config" (printf `org.apache.kafka.common.security.scram.ScramLoginModule required username="moldau-%s" password="%s";` $service $password) -}}
{{- end -}}
{{- if include "moldau.metricsSecret" $ }}{{ $_ = set $defaults "moldau.http.metrics.token.file" "/etc/moldau/metrics-token/token" }}{{ end -}}
{{- include "moldau.properties" (list $defaults ((get $v.services $service).config | default dict) $fixed) -}}
{{- end -}}

{{/*
The ACLs of a service, as a YAML list with the flags of one `moldau acl add` in each element. They equal the ACLs
that a node grants with --with, plus Describe on the cluster for health reports (Alter implies it).
The arguments are the service's name and its flattened properties.
*/}}
{{- define "moldau.serviceACLs" -}}
{{- $service := first . }}{{ $config := last . -}}
{{- $method := dig "authentication.method" "" $config | upper -}}
{{- $passwordFile := pick $config "moldau.http.password.file" "authentication.realm" -}}
{{- $checksCallers := and (ne $method "NONE") (or (not $passwordFile) (eq (get $config "moldau.http.password.acls") "true")) -}}
{{- if eq $service "registry" -}}
{{- $topic := dig "kafkastore.topic" "_schemas" $config }}{{ $group := dig "schema.registry.group.id" "schema-registry" $config }}
- [--operation=all, "--topic={{ $topic }}", "--group={{ $group }}", "--transactional-id=moldau-registry-{{ $group }}-{{ $topic }}"]
- [--operation=read, --topic=_moldau-mirror]
- [--operation=describe, --cluster]
{{- else if eq $service "connect" -}}
{{- $group := dig "group.id" "connect-cluster" $config }}
- - --operation=all
  - "--group={{ $group }}"
  - "--transactional-id=connect-cluster-{{ $group }}"
  - "--topic={{ dig "config.storage.topic" "connect-configs" $config }}"
  - "--topic={{ dig "offset.storage.topic" "connect-offsets" $config }}"
  - "--topic={{ dig "status.storage.topic" "connect-status" $config }}"
- [--operation=all, --prefixed, --group=connect-, "--transactional-id={{ $group }}"]
- [--operation=describe, --cluster]
{{- else if eq $service "console" }}
- ["--operation=describe,describe-configs", --cluster, "--topic=*"]
- [--operation=describe, "--group=*"]
- [--operation=read, --topic=_schemas]
{{- else if eq $service "sql" -}}
{{- $id := dig "ksql.service.id" "default_" $config }}
- [--operation=all, --prefixed, "--topic=_moldau-sql-{{ $id }}", "--group=_moldau-sql-{{ $id }}", "--transactional-id=_moldau-sql-{{ $id }}"]
- [--operation=all, "--topic={{ dig "ksql.logging.processing.topic.name" (print $id "ksql_processing_log") $config }}"]
- [--operation=describe, --cluster]
{{- if $checksCallers }}
- ["--operation=read,write,describe-configs", "--topic=*"]
- [--operation=describe-configs, --cluster]
{{- end }}
{{- else if eq $service "rest" }}
- [--operation=describe, --cluster]
{{- /* The proxy acts for callers whom the brokers cannot authenticate. It gets nothing for callers without ACLs. */}}
{{- if and $checksCallers (or (eq $method "CERTIFICATE") $passwordFile (pick $config "sasl.oauthbearer.expected.issuer" "sasl.oauthbearer.jwks.endpoint.url")) }}
- [--operation=all, --cluster, "--topic=*", "--group=*"]
{{- end }}
{{- else if eq $service "balancer" }}
- ["--operation=alter,alter-configs", --cluster]
- ["--operation=describe,alter-configs", "--topic=*"]
- [--operation=describe, "--group=*"]
- [--operation=all, --topic=_moldau-balancer]
- [--operation=read, --group=_moldau-balancer]
{{- else if eq $service "mirror" }}
- [--operation=read, "--group=*"]
- ["--operation=create,read,write,alter,alter-configs", "--topic=*"]
{{- if ne (get $config "sync.acls") "false" }}
- [--operation=alter, --cluster]
{{- else }}
- [--operation=describe, --cluster]
{{- end }}
{{- end }}
{{- end -}}

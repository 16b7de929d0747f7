{{/* Rejects combinations of values that the schema cannot express. */}}
{{- define "moldau.checkValues" -}}
{{- $v := .Values }}{{ $external := ne $v.external.type "None" -}}
{{- if lt (int $v.replicas) (int $v.controllers) -}}
{{- fail "replicas must not be less than controllers: for a single node, set both to 1" -}}
{{- end -}}
{{- if and (not $v.tls.enabled) (or $v.tls.certManager.enabled $v.tls.existingSecret $v.tls.existingServicesSecret $v.tls.extraHosts) -}}
{{- fail "the values below tls require tls.enabled" -}}
{{- end -}}
{{- if and $v.tls.certManager.issuerRef (not $v.tls.certManager.enabled) -}}
{{- fail "tls.certManager.issuerRef requires tls.certManager.enabled" -}}
{{- end -}}
{{- if and $v.tls.certManager.enabled $v.tls.existingSecret -}}
{{- fail "set tls.certManager.enabled or tls.existingSecret, not both" -}}
{{- end -}}
{{- if and (include "moldau.services" .) (ne (empty $v.tls.existingSecret) (empty $v.tls.existingServicesSecret)) -}}
{{- fail "with services, set both tls.existingSecret and tls.existingServicesSecret, or neither" -}}
{{- end -}}
{{- if and (not $v.auth.enabled) (or $v.auth.existingSecret $v.auth.superUsers) -}}
{{- fail "the values below auth require auth.enabled" -}}
{{- end -}}
{{- if and (include "moldau.externalTLSSecret" .) (not (and $external $v.tls.enabled)) -}}
{{- fail "the values below external.tls require external.type and tls.enabled" -}}
{{- end -}}
{{- if $external }}{{ include "moldau.checkExternal" . }}{{ end -}}
{{- /* The chart does not choose another name, because an installed release would lose its volumes. */ -}}
{{- $name := include "moldau.name" . -}}
{{- if and (regexMatch "^[0-9]" $name) (not $v.fullnameOverride) (not (lookup "v1" "Service" .Release.Namespace $name)) -}}
{{- fail (printf "most Kubernetes versions reject the service name %s: set fullnameOverride to a name that starts with a letter, or to %s if this release already runs" $name $name) -}}
{{- end -}}
{{- with $v.networkPolicy -}}
{{- if and (not .enabled) (or .clients .monitoring) -}}
{{- fail "the values below networkPolicy require networkPolicy.enabled" -}}
{{- end -}}
{{- if and .enabled $v.metrics.podMonitor.enabled (not .monitoring) -}}
{{- fail "the network policies would block Prometheus: select its pods in networkPolicy.monitoring" -}}
{{- end -}}
{{- end -}}
{{- if and $v.rack.enabled (eq $v.rack.source "pod") (not (has $v.rack.label (list "topology.kubernetes.io/zone" "topology.kubernetes.io/region"))) -}}
{{- fail "Kubernetes copies only the zone and the region to a pod: set rack.source to node" -}}
{{- end -}}
{{- if and $v.auth.enabled $v.metrics.podMonitor.enabled (not (include "moldau.metricsSecret" .)) -}}
{{- fail "Prometheus needs a token: create a secret with a random value in the key token, and set metrics.existingSecret" -}}
{{- end -}}
{{- if and $v.metrics.rules.enabled (not $v.metrics.podMonitor.enabled) -}}
{{- fail "metrics.rules.enabled requires metrics.podMonitor.enabled, whose labels the rules use" -}}
{{- end -}}
{{- end -}}

{{/* Rejects an upgrade that would lose data or split the running cluster. helm template cannot see that cluster. */}}
{{- define "moldau.checkUpgrade" -}}
{{- $v := .Values -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "moldau.name" .) -}}
{{- $installed := .metadata.annotations | default dict -}}
{{- if ne (get $installed "moldau/controllers") (toString $v.controllers) -}}
{{- fail (printf "controllers must stay %s: the chart cannot change the metadata quorum" (get $installed "moldau/controllers")) -}}
{{- end -}}
{{- if ne (get $installed "moldau/protocol") (include "moldau.protocol" $) -}}
{{- fail "nodes with different tls.enabled or auth.enabled cannot connect to each other: run helm uninstall and helm install, which stops the cluster but keeps its volumes" -}}
{{- end -}}
{{- $claim := (first .spec.volumeClaimTemplates).spec -}}
{{- if or (ne (get $installed "moldau/size") $v.persistence.size) (ne (get $claim "storageClassName") $v.persistence.storageClass) -}}
{{- fail (printf "a StatefulSet cannot change its volumes: resize the claims, run kubectl delete statefulset %s --cascade=orphan, and upgrade again" .metadata.name) -}}
{{- end -}}
{{- range untilStep (int $v.replicas) (int .spec.replicas) 1 -}}
{{- if not (has (toString .) (toStrings $v.drainedNodes)) -}}
{{- fail (printf "node %d may hold data: run moldau broker drain %d, and then add the ID to drainedNodes" . .) -}}
{{- end -}}
{{- end -}}
{{- if not $v.allowDowntime }}{{ include "moldau.checkReady" (list $ (min $v.replicas .spec.replicas)) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/*
Rejects an upgrade that could stop a second node. Kubernetes restarts the pods from the highest ordinal down, and ignores the
state of lower ordinals. An upgrade can therefore safely repair only the highest ordinals, where a failed rollout stops.
The arguments are the root context and the number of nodes that stay.
*/}}
{{- define "moldau.checkReady" -}}
{{- $ := first . }}{{ $ready := dict }}{{ $running := dict }}{{ $down := "" }}{{ $lagging := list -}}
{{- range $pod := (lookup "v1" "Pod" $.Release.Namespace "").items -}}
{{- range $pod.status.containerStatuses -}}
{{- if and (eq .name "moldau") .state.running }}{{ $_ := set $running $pod.metadata.name true }}{{ end -}}
{{- end -}}
{{- range $pod.status.conditions -}}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $_ := set $ready $pod.metadata.name true }}{{ end -}}
{{- end -}}
{{- end -}}
{{- range until (int (last .)) -}}
{{- $pod := printf "%s-%d" (include "moldau.name" $) . -}}
{{- if not (hasKey $ready $pod) -}}
{{- $down = $pod -}}
{{- if hasKey $running $pod }}{{ $lagging = append $lagging $pod }}{{ end -}}
{{- else if $down -}}
{{- fail (printf "%s is not ready, and an upgrade could also stop %s: wait until %s is ready, or set allowDowntime" $down $pod $down) -}}
{{- end -}}
{{- end -}}
{{- /* Each of two lagging nodes may have replicas that the other one needs. */ -}}
{{- if and (gt (len $lagging) 1) (hasKey $ready (print (include "moldau.name" $) "-0")) -}}
{{- fail (printf "%s is not ready, and an upgrade could also stop %s: wait until they have caught up, or set allowDowntime" (first $lagging) (last $lagging)) -}}
{{- end -}}
{{- end -}}

{{/* Rejects a higher finalizeLevel while the nodes or a service have not rolled out the image. The controller checks only the nodes. */}}
{{- define "moldau.checkFinalize" -}}
{{- $name := include "moldau.name" . }}{{ $image := (include "moldau.container" . | fromYaml).image -}}
{{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if gt (int .Values.finalizeLevel) (dig "metadata" "annotations" "moldau/finalize-level" "0" $nodes | int) -}}
{{- range $service := append (include "moldau.services" . | splitList " " | compact) "" -}}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $name "-" $service | trimSuffix "-") -}}
{{- if or (ne (first .spec.template.spec.containers).image $image) (lt (int .status.updatedReplicas) (int .spec.replicas)) -}}
{{- fail (printf "the pods of %s do not all run %s yet: raise finalizeLevel in a separate upgrade, after the rollout" .metadata.name $image) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

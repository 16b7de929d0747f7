{{- $name := include "moldau.name" . }}
{{- $external := .Values.external }}
# Clients bootstrap from any ready node.
apiVersion: v1
kind: Service
metadata:
  {{- include "moldau.metadata" (list . "") | nindent 2 }}
spec:
  selector:
    {{- include "moldau.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports: [{name: tcp-kafka, port: 9092, targetPort: kafka}]
---
# Each node has a DNS name, which must resolve before the node is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "moldau.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "moldau.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: tcp-kafka, port: 9092}
    - {name: tcp-controller, port: 9093}
    - {name: http-metrics, port: 9644}
{{- if ne $external.type "None" }}
{{- /* The ID -1 stands for the bootstrap service. */}}
{{- range $id := untilStep -1 (int .Values.replicas) 1 }}
{{- $suffix := lt $id 0 | ternary "" (print "-" $id) }}
{{- $own := include "moldau.externalService" (list $ $id) | fromJson }}
{{- $annotations := deepCopy $external.annotations }}
{{- if $external.domain }}
{{- $_ := set $annotations "external-dns.alpha.kubernetes.io/hostname" (print $name $suffix "." $external.domain) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "moldau.metadata" (list $ (print $suffix "-external")) | nindent 2 }}
  {{- with mergeOverwrite $annotations ($own.annotations | default dict) }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- with $external.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  # A node leads partitions before it has caught up with all of them.
  publishNotReadyAddresses: {{ ge $id 0 }}
  selector:
    {{- include "moldau.selector" $ | nindent 4 }}
    app.kubernetes.io/component: node
    {{- if ge $id 0 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}{{ $suffix }}
    {{- end }}
  ports:
    - name: tcp-kafka
      port: {{ int $own.port }}
      targetPort: 9094
      {{- if $own.nodePort }}
      nodePort: {{ int $own.nodePort }}
      {{- end }}
  {{- with $own.loadBalancerIP }}
  {{- if ne $external.type "LoadBalancer" }}{{ fail "loadBalancerIP requires the external.type LoadBalancer" }}{{ end }}
  loadBalancerIP: {{ quote . }}
  {{- end }}
  {{- if eq $external.type "LoadBalancer" }}
  {{- range $field := list "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with get $external $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}

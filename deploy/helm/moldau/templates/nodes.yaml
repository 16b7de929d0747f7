{{- include "moldau.checkAuto" . }}
{{- include "moldau.checkValues" . }}
{{- include "moldau.checkGenerated" . }}
{{- include "moldau.checkUpgrade" . }}
{{- $v := .Values }}
{{- $name := include "moldau.name" . }}
{{- $external := ne $v.external.type "None" }}
{{- /* Without a cluster, Helm knows no kinds, and it guesses the version. */}}
{{- $podHasZone := and (.Capabilities.APIVersions.Has "apps/v1/StatefulSet") (semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- $rackFromPod := and $v.rack.enabled (or (eq $v.rack.source "pod") (and (eq $v.rack.source "auto") (eq $v.rack.label "topology.kubernetes.io/zone") $podHasZone)) }}
{{- $rackFromNode := and $v.rack.enabled (not $rackFromPod) }}
{{- $discover := and $external (not $v.external.hosts) (not $v.external.domain) }}
{{- $readsNode := or $rackFromNode (and $discover (eq $v.external.type "NodePort")) }}
{{- $readsService := and $discover (eq $v.external.type "LoadBalancer") }}
{{- $addressChanges := include "moldau.addressChanges" . }}
{{- $inputs := $addressChanges }}
{{- range until (int $v.controllers) }}{{ $inputs = print $inputs (include "moldau.nodeProperties" (list $ .)) }}{{ end }}
{{- include "moldau.rbac" (list . $readsNode $readsService) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "moldau.metadata" (list . "-nodes") | nindent 2 }}
  annotations: {moldau/address-changes: {{ quote $addressChanges }}}
data:
  {{- range until (int $v.replicas) }}
  {{ $name }}-{{ . }}.properties: |
    {{- include "moldau.nodeProperties" (list $ .) | trimPrefix "\n" | nindent 4 }}
  {{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "moldau.metadata" (list . "") | nindent 2 }}
  annotations:
    moldau/controllers: {{ quote $v.controllers }}
    moldau/protocol: {{ include "moldau.protocol" . }}
    moldau/size: {{ quote $v.persistence.size }}
    moldau/finalize-level: {{ $v.finalizeLevel | int | quote }}
    # A change makes the controller repeat a rejected deletion at once.
    moldau/allow-downtime: {{ quote $v.allowDowntime }}
spec:
  replicas: {{ $v.replicas }}
  serviceName: {{ $name }}-nodes
  # No node becomes ready before the controllers have found each other.
  podManagementPolicy: Parallel
  # Clients get this time to learn the new address of a pod before the next pod stops.
  minReadySeconds: 5
  selector:
    matchLabels: &selector
      {{- include "moldau.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    metadata:
      labels:
        {{- include "moldau.selector" . | nindent 8 }}
        app.kubernetes.io/component: node
        {{- with $v.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        # The checksum does not depend on replicas, so adding a node restarts no other node.
        checksum/config: {{ sha256sum $inputs | quote }}
        {{- with $v.serviceAccountAnnotations }}
        # The webhooks of AWS and Azure read these annotations only when a pod is created.
        checksum/account: {{ toJson . | sha256sum | quote }}
        {{- end }}
        {{- with $v.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "moldau.pod" . | nindent 6 }}
      serviceAccountName: {{ $v.serviceAccountName | default $name | quote }}
      # The token does not depend on the version of Kubernetes, because other programs may use it.
      automountServiceAccountToken: {{ or $discover (and $v.rack.enabled (ne $v.rack.source "pod")) (include "moldau.mountsToken" (list $v $v.podAnnotations)) }}
      affinity: {{ include "moldau.affinity" (list . "node" $v.affinity) }}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: {{ $v.spread.hosts }}, labelSelector: {matchLabels: *selector}}
        {{- if ne $v.rack.label "kubernetes.io/hostname" }}
        - {maxSkew: 1, topologyKey: {{ quote $v.rack.label }}, whenUnsatisfiable: {{ $v.spread.zones }}, labelSelector: {matchLabels: *selector}}
        {{- end }}
      {{- range $field := list "nodeSelector" "tolerations" }}
      {{- with get $v $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      containers:
        - name: moldau
          {{- include "moldau.container" . | nindent 10 }}
          command: [moldau, start, --env]
          args:
            - --config=/etc/moldau/config/$(POD_NAME).properties
            {{- if $v.auth.enabled }}
            - --first-user=admin
            - --first-user-password-file=/etc/moldau/admin/password
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- include "moldau.clientEnv" (list . "admin") | nindent 12 }}
            {{- if $v.auth.enabled }}
            - {name: NODE_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "moldau.authSecret" . | quote }}, key: node-password}}}
            - name: KAFKA_SASL_JAAS_CONFIG
              value: org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="$(NODE_PASSWORD)";
            {{- end }}
            {{- if $rackFromPod }}
            - {name: KAFKA_BROKER_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ $v.rack.label }}']"}}}
            {{- end }}
            {{- if $rackFromNode }}
            - {name: MOLDAU_KUBERNETES_RACK_LABEL, value: {{ quote $v.rack.label }}}
            {{- end }}
            {{- if $readsNode }}
            - {name: MOLDAU_KUBERNETES_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            {{- if $readsService }}
            - {name: MOLDAU_KUBERNETES_LOAD_BALANCER, value: $(POD_NAME)-external}
            {{- end }}
            {{- with $v.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: metrics, containerPort: 9644}
            {{- if $external }}
            - {name: external, containerPort: 9094}
            {{- end }}
          # The HTTP listener opens before log recovery starts, so no startup probe is necessary.
          livenessProbe: {httpGet: {path: /healthz, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          # A node is not ready while it catches up, so rolling updates and evictions wait. Lag leaves at least one node ready.
          # A restarted node also waits while another node is down, because Kubernetes notices a dead host later.
          # The delay replaces minReadySeconds, which evictions and the rollouts of older Kubernetes versions ignore.
          readinessProbe: {httpGet: {path: "/readyz?synced&rollout&delay=5s", port: metrics}, periodSeconds: 2, timeoutSeconds: 3}
          resources: {{ toJson $v.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /etc/moldau/config}
            - {name: tmp, mountPath: /tmp}
            {{- if $v.tls.enabled }}
            - {name: tls, mountPath: /etc/moldau/tls}
            {{- end }}
            {{- if $v.auth.enabled }}
            - {name: admin, mountPath: /etc/moldau/admin}
            {{- end }}
            {{- if include "moldau.externalTLSSecret" . }}
            - {name: external-listener-tls, mountPath: /etc/moldau/external-tls}
            {{- end }}
            {{- if include "moldau.metricsSecret" . }}
            - {name: moldau-metrics-token, mountPath: /etc/moldau/metrics-token}
            {{- end }}
            {{- with $v.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}-nodes}}
        - {name: tmp, emptyDir: {}}
        {{- if $v.tls.enabled }}
        - {name: tls, secret: {secretName: {{ include "moldau.nodesTLSSecret" . | quote }}}}
        {{- end }}
        {{- if $v.auth.enabled }}
        {{- include "moldau.passwordVolume" (list . "admin" "admin-password") | nindent 8 }}
        {{- end }}
        {{- with include "moldau.externalTLSSecret" . }}
        - {name: external-listener-tls, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- with include "moldau.metricsSecret" . }}
        - {name: moldau-metrics-token, secret: {secretName: {{ quote . }}, items: [{key: token, path: token}]}}
        {{- end }}
        {{- with $v.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ quote $v.persistence.size }}}}
        {{- with $v.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
{{- if $v.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "moldau.metadata" (list . "") | nindent 2 }}
  {{- if or $v.allowDowntime (not (dig "rollouts" true $v.podDisruptionBudget)) }}
  annotations: {moldau/allow-downtime: "true"}
  {{- end }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "moldau.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
{{- end }}

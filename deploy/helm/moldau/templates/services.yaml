{{- $v := .Values }}
{{- $name := include "moldau.name" . }}
{{- $enabled := include "moldau.services" . | splitList " " | compact }}
{{- if $enabled }}
# Instances of a service forward requests to each other, by DNS names that their certificate contains.
apiVersion: v1
kind: Service
metadata:
  {{- include "moldau.metadata" (list . "-services") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "moldau.selector" . | nindent 4 }}
    moldau/service: "true"
  # Service meshes route only the declared ports.
  ports:
    {{- range $enabled }}
    - {name: tcp-{{ . }}, port: {{ include "moldau.servicePort" . }}}
    {{- end }}
{{- end }}
{{- range $service := $enabled }}
{{- $own := get $v.services $service }}
{{- $user := print "moldau-" $service }}
{{- $port := include "moldau.servicePort" $service }}
{{- $scheme := include "moldau.scheme" $ | upper }}
{{- $resources := $own.resources | default (dict "requests" (dict "cpu" "50m" "memory" "128Mi") "limits" (dict "memory" "1Gi")) }}
{{- $properties := include "moldau.serviceProperties" (list $ $service) }}
{{- $config := dict }}
{{- include "moldau.flatten" (list $config "" ($own.config | default dict)) }}
{{- if and (eq $service "mirror") (not (get $config "source.bootstrap.servers")) }}
{{- fail "services.mirror.config must set source.bootstrap.servers" }}
{{- end }}
{{- if and $v.auth.enabled (not (dig "config.providers" "dir" $config | nospace | splitList "," | has "dir")) }}
{{- fail (printf "services.%s.config: config.providers must contain dir, which supplies the service's password" $service) }}
{{- end }}
{{- $labels := mergeOverwrite (dict) ($v.podLabels | default dict) ($own.podLabels | default dict) }}
{{- $annotations := mergeOverwrite (dict) ($v.podAnnotations | default dict) ($own.podAnnotations | default dict) }}
{{- $account := include "moldau.serviceAccountOf" (list $ $service) }}
{{- if $account }}{{ include "moldau.serviceAccount" (list $ (print "-" $service) $own) }}{{ end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "moldau.metadata" (list $ (print "-" $service)) | nindent 2 }}
data:
  service.properties: |
    {{- trimPrefix "\n" $properties | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "moldau.metadata" (list $ (print "-" $service)) | nindent 2 }}
spec:
  selector:
    {{- include "moldau.selector" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $service }}
  ports: [{name: {{ lower $scheme }}, port: {{ $port }}, targetPort: http}]
  {{- if eq $service "console" }}
  # Each instance has its own sessions.
  sessionAffinity: ClientIP
  {{- end }}
{{- if eq $service "rest" }}
---
# A proxy forwards the requests of a consumer to the proxy that holds the consumer.
apiVersion: v1
kind: Service
metadata:
  {{- include "moldau.metadata" (list $ "-rest-peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "moldau.selector" $ | nindent 4 }}
    app.kubernetes.io/component: rest
  ports: [{name: tcp-rest, port: {{ $port }}}]
{{- end }}
{{- if $v.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "moldau.metadata" (list $ (print "-" $service)) | nindent 2 }}
spec:
  maxUnavailable: 1
  # A service keeps no data in its pod, so a failing pod must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "moldau.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $service }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "moldau.metadata" (list $ (print "-" $service)) | nindent 2 }}
spec:
  replicas: {{ dig "replicas" 1 $own }}
  serviceName: {{ $name }}-services
  podManagementPolicy: Parallel
  selector:
    matchLabels: &selector
      {{- include "moldau.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $service }}
  template:
    metadata:
      labels:
        {{- include "moldau.selector" $ | nindent 8 }}
        app.kubernetes.io/component: {{ $service }}
        moldau/service: "true"
        {{- with $labels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ sha256sum $properties | quote }}
        {{- with $own.serviceAccountAnnotations }}
        checksum/account: {{ toJson . | sha256sum | quote }}
        {{- end }}
        {{- with $annotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "moldau.pod" $ | nindent 6 }}
      {{- with $account }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: {{ include "moldau.mountsToken" (list $own $annotations) }}
      affinity: {{ include "moldau.affinity" (list $ $service $own.affinity) }}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: {{ quote $v.rack.label }}, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: *selector}}
      {{- range $field := list "nodeSelector" "tolerations" }}
      {{- with get $own $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- if $v.auth.enabled }}
      # These containers create the service's user and ACLs. Only they can read the password of a super user.
      {{- $steps := list (list "user" "set" $user (printf "--new-password-file=/etc/moldau/%s/password" $user)) }}
      {{- range include "moldau.serviceACLs" (list $service $config) | fromYamlArray }}
      {{- $steps = append $steps (concat (list "acl" "add" (print "--allow=" $user)) .) }}
      {{- end }}
      initContainers:
        {{- range $i, $args := $steps }}
        - name: {{ eq $i 0 | ternary "user" (print "acls-" $i) }}
          {{- include "moldau.container" $ | nindent 10 }}
          command: [moldau]
          args: {{ toJson $args }}
          env:
            {{- include "moldau.clientEnv" (list $ "node") | nindent 12 }}
            - {name: MOLDAU_SERVICE_USER, value: {{ $user }}}
          resources: {{ toJson $resources }}
          volumeMounts:
            - {name: node, mountPath: /etc/moldau/node}
            - {name: password, mountPath: /etc/moldau/{{ $user }}}
            {{- if $v.tls.enabled }}
            - {name: tls, mountPath: /etc/moldau/tls}
            {{- end }}
        {{- end }}
      {{- end }}
      containers:
        - name: {{ $service }}
          {{- include "moldau.container" $ | nindent 10 }}
          command: {{ list "moldau" $service (get (dict "sql" "server" "mirror" "run") $service) | compact | toJson }}
          args:
            - --config=/etc/moldau/config/service.properties
            - --set=host.name=$(POD_NAME).{{ $name }}-services.{{ include "moldau.domain" $ }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MOLDAU_BROKERS, value: "{{ $name }}.{{ include "moldau.domain" $ }}:9092"}
            {{- with $own.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports: [{name: http, containerPort: {{ $port }}}]
          # A service may read its state from the cluster before it opens its port.
          startupProbe: {httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}, periodSeconds: 3, timeoutSeconds: 3, failureThreshold: 600}
          livenessProbe: {httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}, periodSeconds: 5, timeoutSeconds: 3}
          resources: {{ toJson $resources }}
          volumeMounts:
            - {name: config, mountPath: /etc/moldau/config}
            - {name: tmp, mountPath: /tmp}
            {{- if $v.tls.enabled }}
            - {name: tls, mountPath: /etc/moldau/tls}
            {{- end }}
            {{- if $v.auth.enabled }}
            - {name: password, mountPath: /etc/moldau/{{ $user }}}
            {{- end }}
            {{- if include "moldau.metricsSecret" $ }}
            - {name: moldau-metrics-token, mountPath: /etc/moldau/metrics-token}
            {{- end }}
            {{- with $own.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}-{{ $service }}}}
        - {name: tmp, emptyDir: {}}
        {{- if $v.tls.enabled }}
        - {name: tls, secret: {secretName: {{ include "moldau.servicesTLSSecret" $ | quote }}}}
        {{- end }}
        {{- if $v.auth.enabled }}
        {{- include "moldau.passwordVolume" (list $ "node" "node-password") | nindent 8 }}
        {{- include "moldau.passwordVolume" (list $ "password" (print $service "-password")) | nindent 8 }}
        {{- end }}
        {{- with include "moldau.metricsSecret" $ }}
        - {name: moldau-metrics-token, secret: {secretName: {{ quote . }}, items: [{key: token, path: token}]}}
        {{- end }}
        {{- with $own.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}

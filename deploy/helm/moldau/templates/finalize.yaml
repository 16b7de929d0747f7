{{- $v := .Values }}
{{- if $v.finalizeLevel }}
{{- include "moldau.checkFinalize" . }}
# The command changes nothing if the cluster has reached the level.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "moldau.metadata" (list . "-finalize") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    # A failed job remains, because its log names the nodes that do not support the level.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # The retries wait for nodes that are starting.
  backoffLimit: 4
  template:
    metadata:
      labels:
        {{- include "moldau.selector" . | nindent 8 }}
        app.kubernetes.io/component: finalize
        {{- with $v.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- /* Vault's injector would reject this pod, which has no token, and its sidecar would never exit. */}}
      {{- with omit ($v.podAnnotations | default dict) "vault.hashicorp.com/agent-inject" }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "moldau.pod" . | nindent 6 }}
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- range $field := list "nodeSelector" "tolerations" }}
      {{- with get $v $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      containers:
        - name: finalize
          {{- include "moldau.container" . | nindent 10 }}
          command: [moldau, cluster, finalize, "--level={{ int $v.finalizeLevel }}"]
          env:
            {{- include "moldau.clientEnv" (list . "admin") | nindent 12 }}
          resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
          volumeMounts:
            {{- if $v.tls.enabled }}
            - {name: tls, mountPath: /etc/moldau/tls}
            {{- end }}
            {{- if $v.auth.enabled }}
            - {name: admin, mountPath: /etc/moldau/admin}
            {{- end }}
      volumes:
        {{- if $v.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ include "moldau.nodesTLSSecret" . | quote }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
        {{- if $v.auth.enabled }}
        {{- include "moldau.passwordVolume" (list . "admin" "admin-password") | nindent 8 }}
        {{- end }}
{{- end }}

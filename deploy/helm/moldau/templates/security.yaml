{{- $name := include "moldau.name" . }}
# The next upgrade or installation reads which protections the cluster's clients already expect.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "moldau.metadata" (list . "-security") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- range list "tls" "auth" "networkPolicy" }}
  {{ . }}: {{ (get $.Values .).enabled | empty | not | quote }}
  {{- end }}
{{- if and (include "moldau.metricsSecret" .) (not .Values.metrics.existingSecret) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "moldau.metadata" (list . "-metrics") | nindent 2 }}
  annotations:
    # Prometheus keeps its access after a reinstallation.
    helm.sh/resource-policy: keep
data:
  token: {{ dig "data" "token" (randAlphaNum 32 | b64enc) (lookup "v1" "Secret" .Release.Namespace (print $name "-metrics")) | quote }}
{{- end }}

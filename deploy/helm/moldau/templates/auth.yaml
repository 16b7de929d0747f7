{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $installed := (lookup "v1" "Secret" .Release.Namespace (include "moldau.authSecret" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "moldau.metadata" (list . "-auth") | nindent 2 }}
  annotations:
    # The volumes outlive the release, and they contain the users.
    helm.sh/resource-policy: keep
data:
  {{- range concat (list "admin" "node") (.Values.services | default dict | keys | sortAlpha) }}
  {{ . }}-password: {{ get $installed (print . "-password") | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
{{- end }}

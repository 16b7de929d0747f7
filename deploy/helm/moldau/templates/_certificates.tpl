{{/* The DNS names and the IP addresses in a list of hosts, as JSON. */}}
{{- define "moldau.splitHosts" -}}
{{- $names := list }}{{ $ips := list -}}
{{- range uniq . -}}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $ips = append $ips . }}{{ else }}{{ $names = append $names . }}{{ end -}}
{{- end -}}
{{ dict "names" $names "ips" $ips | toJson }}
{{- end -}}

{{/* The arguments of the next two templates are the root context, and the names and IP addresses of each certificate. */}}

{{- define "moldau.certManager" -}}
{{- $ := first . }}{{ $name := include "moldau.name" $ }}{{ $tls := $.Values.tls }}
{{- if not $tls.certManager.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "moldau.metadata" (list $ "-self-signed") | nindent 2 }}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "moldau.metadata" (list $ "-ca") | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $name }}-ca
  secretName: {{ $name }}-ca
  duration: 87600h
  # Clients that trust the CA keep working after a renewal.
  privateKey: {rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "moldau.metadata" (list $ "-ca") | nindent 2 }}
spec: {ca: {secretName: {{ $name }}-ca}}
{{- end }}
{{- range $group, $hosts := last . }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "moldau.metadata" (list $ (print "-" $group)) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $group }}-tls
  commonName: {{ $name }}-{{ $group }}
  dnsNames: {{ toJson $hosts.names }}
  {{- with $hosts.ips }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: [digital signature, key encipherment, server auth, client auth]
  privateKey: {encoding: PKCS8}
  additionalOutputFormats: [{type: CombinedPEM}]
  issuerRef: {{ $tls.certManager.issuerRef | default (dict "name" (print $name "-ca")) | toJson }}
{{- end }}
{{- end -}}

{{/* An upgrade keeps the CA. It keeps a certificate unless its hosts have changed or it is due for renewal. */}}
{{- define "moldau.generatedCertificates" -}}
{{- $ := first . }}{{ $name := include "moldau.name" $ }}{{ $days := int $.Values.tls.days }}
{{- $ca := "" }}
{{- with (lookup "v1" "Secret" $.Release.Namespace (print $name "-ca")).data }}
{{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- else }}
{{- $ca = genCA (print $name "-ca") 7300 }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  {{- include "moldau.metadata" (list $ "-ca") | nindent 2 }}
  annotations:
    # Clients keep trusting the CA after a reinstallation.
    helm.sh/resource-policy: keep
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- range $group, $hosts := last . }}
{{- $installed := lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s-tls" $name $group) }}
{{- $inputs := print (toJson $hosts) $ca.Cert $days | sha256sum }}
{{- $renewAt := dig "metadata" "annotations" "moldau/renew-at" "0" $installed }}
{{- $pem := dig "data" "tls-combined.pem" "" $installed }}
{{- if or (ne $inputs (dig "metadata" "annotations" "moldau/inputs" "" $installed)) (gt (int64 (unixEpoch now)) (int64 $renewAt)) }}
{{- $certificate := genSignedCert (print $name "-" $group) $hosts.ips $hosts.names $days $ca }}
{{- $pem = print $certificate.Key $certificate.Cert | b64enc }}
{{- $renewAt = add (unixEpoch now) (mul $days 16 3600) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "moldau.metadata" (list $ (printf "-%s-tls" $group)) | nindent 2 }}
  annotations:
    moldau/inputs: {{ quote $inputs }}
    moldau/renew-at: {{ quote $renewAt }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls-combined.pem: {{ $pem }}
{{- end }}
{{- end -}}

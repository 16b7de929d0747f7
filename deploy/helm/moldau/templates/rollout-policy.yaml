{{- /*
A StatefulSet deletes pods without asking their disruption budget, and ignores the ordinals that it has yet to update.
The API server therefore applies the budget to those deletions, however the rollout has started.
helm upgrade --reuse-values does not supply the default of a value that the installed chart lacks.
*/}}
{{- if and .Values.podDisruptionBudget.enabled (dig "rollouts" true .Values.podDisruptionBudget) }}
{{- $name := include "moldau.name" . }}
{{- $global := print "moldau." .Release.Namespace "." $name }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ quote $global }}
  # An API server stops watching budgets when the last binding that names one is deleted, and does not resume.
  # Both objects therefore stay. They have no effect without the budget.
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: "Delete=false"}
spec:
  paramKind: {apiVersion: policy/v1, kind: PodDisruptionBudget}
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE]}]
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}}
    objectSelector:
      matchLabels:
        {{- include "moldau.selector" . | nindent 8 }}
        app.kubernetes.io/component: node
  matchConditions:
    - name: rollout
      expression: request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller'
    - name: no-downtime-allowed
      expression: params != null && params.metadata.?annotations[?'moldau/allow-downtime'].orValue('') != 'true'
  variables:
    - name: running
      expression: oldObject.status.?containerStatuses.orValue([]).exists(c, c.name == 'moldau' && has(c.state.running))
    - name: ready
      expression: oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
    - name: evicted
      expression: size(params.status.?disruptedPods.orValue({}))
    - name: readyPeers
      expression: "params.status.currentHealthy - variables.evicted - (variables.ready ? 1 : 0)"
  validations:
    # A rollout may repair a node that does not run, or a cluster that has no ready node.
    - expression: >-
        variables.readyPeers >= params.status.expectedPods - 1 || !variables.running || params.status.currentHealthy == 0
      message: >-
        another node is down or out of sync, so the rollout waits: repair that node, or delete its pod if it needs the
        new values, or set allowDowntime
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ quote $global }}
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: "Delete=false"}
spec:
  policyName: {{ quote $global }}
  validationActions: [Deny]
  # Deny would apply to every caller, including the controller that deletes a namespace.
  paramRef: {name: {{ $name }}, namespace: {{ quote .Release.Namespace }}, parameterNotFoundAction: Allow}
{{- end }}

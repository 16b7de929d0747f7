apiVersion: v1
kind: ServiceAccount
metadata: {name: moldau-operator, namespace: moldau-system}
---
# The permissions in the namespaces that contain clusters. The operator cannot list or watch Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moldau-operator}
rules:
  - apiGroups: [kafka.moldau.io]
    resources: [kafkaclusters, kafkatopics, kafkausers, kafkaconnectors]
    verbs: [get, list, watch, patch]
  - apiGroups: [kafka.moldau.io]
    resources: [kafkaclusters/status, kafkatopics/status, kafkausers/status, kafkaconnectors/status]
    verbs: [patch]
  # Owner references need this rule if the API server enforces their permissions.
  - apiGroups: [kafka.moldau.io]
    resources: [kafkaclusters/finalizers, kafkausers/finalizers]
    verbs: [update]
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, update, delete]
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, create, patch, delete]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, create, patch, delete]
  - apiGroups: [monitoring.coreos.com]
    resources: [podmonitors, prometheusrules]
    verbs: [get, list, create, patch, delete]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# To limit the operator to some namespaces, replace this binding with a RoleBinding in each of them,
# and pass --namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: moldau-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: moldau-operator}
subjects: [{kind: ServiceAccount, name: moldau-operator, namespace: moldau-system}]
---
# The operator reads the zone and the address of the Kubernetes node that runs a broker.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: moldau-operator-racks}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: moldau-operator-racks}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: moldau-operator-racks}
subjects: [{kind: ServiceAccount, name: moldau-operator, namespace: moldau-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: moldau-operator-election, namespace: moldau-system}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: moldau-operator-election, namespace: moldau-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: moldau-operator-election}
subjects: [{kind: ServiceAccount, name: moldau-operator, namespace: moldau-system}]

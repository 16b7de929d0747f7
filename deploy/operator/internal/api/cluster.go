package api

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// ClusterSpec is the desired state of a cluster.
type ClusterSpec struct {
	// Image is the Moldau container image. Changing it starts a rolling upgrade.
	Image string `json:"image" schema:"minLength=1"`
	// FinalizeLevel is the cluster level to finalize when all pods are up to date. Older images cannot run afterwards.
	FinalizeLevel int32 `json:"finalizeLevel,omitempty" schema:"minimum=0 maximum=32767"`
	// ImagePullSecrets are the Secrets that give access to the image.
	ImagePullSecrets []resource.ObjectName `json:"imagePullSecrets,omitempty"`
	// Pools are the groups of nodes that share their roles and their pod settings.
	Pools []Pool `json:"pools" schema:"minItems=1"`
	// Config holds broker properties. Cluster-wide dynamic properties change without a restart.
	Config resource.Config `json:"config,omitempty"`
	// SuperUsers are the names of the users that need no ACLs. Group:NAME names a group of OAuth users.
	SuperUsers []string `json:"superUsers,omitempty"`
	// RackLabel is the label of a Kubernetes node that becomes broker.rack. The default is topology.kubernetes.io/zone.
	RackLabel string `json:"rackLabel,omitempty"`
	// TLS selects the certificate of the nodes.
	TLS TLS `json:"tls,omitzero"`
	// Scaling controls the replica moves of a scale-up or a scale-down.
	Scaling Scaling `json:"scaling,omitzero"`
	// AllowDowntime permits restarts that can never be safe, because a partition or the quorum has too few replicas.
	AllowDowntime bool `json:"allowDowntime,omitempty"`
	// DeletionPolicy set to Delete deletes the volume claims of removed nodes, and all claims and credentials together with the cluster. The default is Retain.
	DeletionPolicy string `json:"deletionPolicy,omitempty" schema:"enum=Retain|Delete"`
	// Connect runs Connect workers, which KafkaConnector resources require.
	Connect *Service `json:"connect,omitempty"`
	// Registry runs Schema Registry, which the brokers also use for schema validation.
	Registry *Service `json:"registry,omitempty"`
	// SQL runs SQL servers.
	SQL *Service `json:"sql,omitempty"`
	// REST runs the REST Proxy.
	REST *Service `json:"rest,omitempty"`
	// Console runs the web console.
	Console *Service `json:"console,omitempty"`
	// Balancer runs the balancer.
	Balancer *Service `json:"balancer,omitempty"`
	// Mirror copies the cluster that source.bootstrap.servers names into this cluster.
	Mirror *Service `json:"mirror,omitempty"`
	// Listeners are opened in addition to the SCRAM listener on port 9092.
	Listeners []Listener `json:"listeners,omitempty" schema:"maxItems=16"`
	// NetworkPolicy creates policies that restrict the connections to the pods.
	NetworkPolicy *NetworkPolicy `json:"networkPolicy,omitempty"`
	// Monitoring creates PodMonitors and alerts for the Prometheus operator.
	Monitoring *Monitoring `json:"monitoring,omitempty"`
}

// NetworkPolicy lists the sources that may connect, in addition to the cluster's pods and the operator.
type NetworkPolicy struct {
	// Clients may connect to port 9092 and to the services. The default is all pods of the namespace.
	Clients []networkingv1.NetworkPolicyPeer `json:"clients,omitempty"`
	// Metrics lists the sources that may connect to port 9644 and to the services.
	Metrics []networkingv1.NetworkPolicyPeer `json:"metrics,omitempty"`
}

// Monitoring describes the objects for the Prometheus operator.
type Monitoring struct {
	// Labels are the labels by which Prometheus selects monitors and rules.
	Labels map[string]string `json:"labels,omitempty"`
	// Interval is the time between two scrapes. The default is 30s.
	Interval string `json:"interval,omitempty" schema:"pattern=^[1-9][0-9]*[smh]$"`
	// Alerts set to false omits the PrometheusRule.
	Alerts *bool `json:"alerts,omitempty"`
}

// Pool is a group of nodes with consecutive IDs.
type Pool struct {
	// Name is the value of the pods' label kafka.moldau.io/pool.
	Name string `json:"name" schema:"maxLength=63 pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"`
	// Replicas is the number of nodes. A scale-down removes the nodes with the highest IDs.
	Replicas int32 `json:"replicas" schema:"minimum=0 maximum=1000"`
	// FirstNodeID is the ID of the first node. The default is 1. Pools must not overlap.
	FirstNodeID *int32 `json:"firstNodeId,omitempty" schema:"minimum=0 maximum=1000000"`
	// Roles are the process roles of the nodes.
	Roles []string `json:"roles" schema:"minItems=1 enum=broker|controller"`
	// Storage describes the volume of each node.
	Storage Storage `json:"storage"`
	// Config holds broker properties for this pool. A change restarts the pool's nodes.
	Config resource.Config `json:"config,omitempty"`
	// Pod customizes the pods.
	Pod PodSettings `json:"pod,omitzero"`
}

// Storage describes a volume claim.
type Storage struct {
	// Size is the requested capacity. It can grow if the storage class allows expansion.
	Size quantity.Quantity `json:"size"`
	// Class is the storage class of new claims.
	Class *string `json:"class,omitempty"`
}

// PodSettings holds the fields of a pod that users can set. They have the same form as in a Pod.
type PodSettings struct {
	Labels             map[string]string           `json:"labels,omitempty"`
	Annotations        map[string]string           `json:"annotations,omitempty"`
	Resources          corev1.ResourceRequirements `json:"resources,omitzero"`
	Env                []corev1.EnvVar             `json:"env,omitempty"`
	NodeSelector       map[string]string           `json:"nodeSelector,omitempty"`
	Tolerations        []corev1.Toleration         `json:"tolerations,omitempty"`
	Affinity           *corev1.Affinity            `json:"affinity,omitempty"`
	PriorityClassName  string                      `json:"priorityClassName,omitempty"`
	ServiceAccountName string                      `json:"serviceAccountName,omitempty"`
	EnvFrom            []corev1.EnvFromSource      `json:"envFrom,omitempty"`
	Volumes            []corev1.Volume             `json:"volumes,omitempty"`
	VolumeMounts       []corev1.VolumeMount        `json:"volumeMounts,omitempty"`
	InitContainers     []corev1.Container          `json:"initContainers,omitempty"`
	// Sidecars are additional containers.
	Sidecars []corev1.Container `json:"sidecars,omitempty"`
	// AutomountServiceAccountToken mounts the token that Vault's Kubernetes login and Vault's injector need. The default is false.
	AutomountServiceAccountToken bool `json:"automountServiceAccountToken,omitempty"`
	// TopologySpreadConstraints replace the default, which prefers different racks and hosts. A constraint without a labelSelector selects the pods of its pool or service.
	TopologySpreadConstraints []corev1.TopologySpreadConstraint `json:"topologySpreadConstraints,omitempty"`
	// SecurityContext replaces the default, which runs the pod as user and group 1000.
	SecurityContext *corev1.PodSecurityContext `json:"securityContext,omitempty"`
}

// TLS selects the source of the nodes' certificate.
type TLS struct {
	// SecretName names a Secret with tls.crt, tls.key and ca.crt. Without it, the operator generates a CA.
	SecretName string `json:"secretName,omitempty"`
	// CAOverlapHours is the time that clients have to trust a new generated CA before it signs. The default is 720.
	CAOverlapHours *int32 `json:"caOverlapHours,omitempty" schema:"minimum=0 maximum=8760"`
}

// Scaling controls replica moves.
type Scaling struct {
	// Rebalance set to false leaves new brokers empty.
	Rebalance *bool `json:"rebalance,omitempty"`
	// Throttle is the number of bytes per second at which each broker copies replicas. The default is 50Mi, and 0 is unlimited.
	Throttle *quantity.Quantity `json:"throttle,omitempty"`
	// DiskLimitPercent is the part of its volume beyond which a broker receives no replicas. The default is 80.
	DiskLimitPercent int32 `json:"diskLimitPercent,omitempty" schema:"minimum=1 maximum=100"`
}

// defaultThrottle is the default of Scaling.Throttle.
const defaultThrottle = 50 << 20

// Limits returns the limits for replica moves.
func (s Scaling) Limits() moves.Limits {
	if s.Throttle == nil {
		return moves.Limits{Throttle: defaultThrottle}
	}
	return moves.Limits{Throttle: s.Throttle.Value()}
}

// Service describes the instances of a service, such as the Connect workers.
type Service struct {
	// Replicas is the number of instances. The default is 1.
	Replicas int32 `json:"replicas,omitempty" schema:"minimum=1"`
	// Image is the image of the instances. The default is the image of the cluster.
	Image string `json:"image,omitempty"`
	// AllowFrom lists the sources that the network policy admits instead of networkPolicy.clients.
	AllowFrom []networkingv1.NetworkPolicyPeer `json:"allowFrom,omitempty"`
	// Config holds the properties of the service.
	Config resource.Config `json:"config,omitempty"`
	// Pod customizes the pods.
	Pod PodSettings `json:"pod,omitzero"`
}

// ClusterStatus is the observed state of a cluster.
type ClusterStatus struct {
	// ObservedGeneration is the generation of the spec that the conditions describe.
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
	// ClusterID is set when the cluster has bootstrapped.
	ClusterID string `json:"clusterId,omitempty"`
	// Level is the cluster level.
	Level int32 `json:"level,omitempty"`
	// PendingLevel is a higher level that the image supports. Set finalizeLevel to it to complete the upgrade.
	PendingLevel int32 `json:"pendingLevel,omitempty"`
	// BootstrapServers is the address for clients in the Kubernetes cluster.
	BootstrapServers string `json:"bootstrapServers,omitempty"`
	// Listeners holds the addresses of the additional listeners.
	Listeners []ListenerStatus `json:"listeners,omitempty"`
	// Services holds the URL of each service.
	Services map[string]string `json:"services,omitempty"`
	// ReadyNodes is the number of ready pods and the number of wanted nodes, as in 3/3.
	ReadyNodes string `json:"readyNodes,omitempty"`
	// Voters lists the members of the metadata quorum.
	Voters []int32      `json:"voters,omitempty"`
	Nodes  []NodeStatus `json:"nodes,omitempty"`
	// Certificate describes the latest certificate that all nodes have loaded.
	Certificate *CertificateStatus `json:"certificate,omitempty"`
	// DynamicConfig lists the dynamic properties that the operator has set, and resets when they leave the spec.
	DynamicConfig []string `json:"dynamicConfig,omitempty"`
	// AcceptedSpec is the latest valid spec. It stays in effect while the spec is invalid.
	AcceptedSpec json.RawMessage `json:"acceptedSpec,omitempty"`
}

// NodeStatus is the state of a node.
type NodeStatus struct {
	ID   int32  `json:"id"`
	Pool string `json:"pool,omitempty"`
	// Roles are the roles that the node holds. They differ from the pool's roles while the node is leaving.
	Roles string `json:"roles,omitempty"`
	// Settled means that the broker has received its share of the replicas.
	Settled bool `json:"settled,omitempty"`
	// Pod is the state of the pod.
	Pod string `json:"pod,omitempty"`
	// Outdated means that the pod must restart.
	Outdated bool `json:"outdated,omitempty"`
}

// CertificateStatus identifies a certificate.
type CertificateStatus struct {
	SHA256   string      `json:"sha256"`
	NotAfter metav1.Time `json:"notAfter"`
}

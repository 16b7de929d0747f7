package api

import (
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

// The values of Listener.Type.
const (
	Internal     = "internal"
	ClusterIP    = "cluster-ip"
	NodePort     = "nodeport"
	LoadBalancer = "loadbalancer"
)

// The values of Authentication.Type, other than the default.
const (
	MutualTLS = "tls"
	OAuth     = "oauth"
)

// Listener is an additional listener of all brokers. It always uses TLS, and authenticates its clients.
type Listener struct {
	// Name is a part of the names of the listener's Services.
	Name string `json:"name" schema:"pattern=^[a-z][a-z0-9]{0,10}$"`
	// Port is the port of the pods and of the Services.
	Port int32 `json:"port" schema:"minimum=1024 maximum=65535"`
	// Type selects the Service that each broker gets. An internal listener uses the DNS names of the pods instead.
	Type string `json:"type" schema:"enum=internal|cluster-ip|nodeport|loadbalancer"`
	// TLSSecretName names a Secret with tls.crt and tls.key. Without it, the cluster's CA issues the certificate.
	TLSSecretName string `json:"tlsSecretName,omitempty"`
	// Authentication selects how clients authenticate. The default is SCRAM.
	Authentication Authentication `json:"authentication,omitzero"`
	// Config holds OAuth, TLS and connection properties, without the prefix listener.name.NAME.
	Config resource.Config `json:"config,omitempty"`
	// Domain gives each Service the host name SERVICE.DOMAIN, and an annotation for ExternalDNS.
	Domain string `json:"domain,omitempty"`
	// Bootstrap customizes the Service that reaches any ready broker.
	Bootstrap Endpoint `json:"bootstrap,omitzero"`
	// Brokers customizes the Services of single brokers, by node ID.
	Brokers map[int32]Endpoint `json:"brokers,omitempty"`
	// Service customizes all Services of the listener.
	Service ServiceSettings `json:"service,omitzero"`
	// AllowFrom lists the sources that the network policy admits. The default is any source for nodeport and loadbalancer, and otherwise networkPolicy.clients.
	AllowFrom []networkingv1.NetworkPolicyPeer `json:"allowFrom,omitempty"`
}

// Authentication describes how the clients of a listener authenticate.
type Authentication struct {
	Type string `json:"type" schema:"enum=scram-sha-512|tls|oauth"`
	// ClientCASecretName names a Secret whose ca.crt verifies client certificates. Without it, the listener accepts the certificates of KafkaUsers.
	ClientCASecretName string `json:"clientCASecretName,omitempty"`
	// Issuer is the URL of the OpenID Connect provider.
	Issuer string `json:"issuer,omitempty"`
	// Audience is the audience that tokens must have.
	Audience string `json:"audience,omitempty"`
}

// Endpoint customizes one Service of a listener.
type Endpoint struct {
	// Host is the host name or IP address that clients use. The default is the address of the load balancer, of the Kubernetes node or of the Service.
	Host string `json:"host,omitempty"`
	// Port is the port that clients use, and the port of the Service.
	Port int32 `json:"port,omitempty" schema:"minimum=1 maximum=65535"`
	// NodePort is the port on the Kubernetes nodes. By default, Kubernetes chooses it.
	NodePort       int32             `json:"nodePort,omitempty" schema:"minimum=1 maximum=65535"`
	LoadBalancerIP string            `json:"loadBalancerIP,omitempty"`
	Annotations    map[string]string `json:"annotations,omitempty"`
}

// ServiceSettings holds the fields of a Service that users can set. They have the same form as in a Service.
type ServiceSettings struct {
	Labels                   map[string]string `json:"labels,omitempty"`
	Annotations              map[string]string `json:"annotations,omitempty"`
	ExternalTrafficPolicy    string            `json:"externalTrafficPolicy,omitempty" schema:"enum=Cluster|Local"`
	LoadBalancerClass        *string           `json:"loadBalancerClass,omitempty"`
	LoadBalancerSourceRanges []string          `json:"loadBalancerSourceRanges,omitempty"`
}

// ListenerStatus is the state of a listener.
type ListenerStatus struct {
	Name string `json:"name"`
	// BootstrapServers is the value of bootstrap.servers for the listener's clients.
	BootstrapServers string `json:"bootstrapServers,omitempty"`
}

package render

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

type peers = []networkingv1.NetworkPolicyPeer

func podsWith(labels map[string]string) peers {
	return peers{{PodSelector: &metav1.LabelSelector{MatchLabels: labels}}}
}

// admit returns the rule for a port. A rule without sources admits every source.
func admit(port int32, sources ...peers) networkingv1.NetworkPolicyIngressRule {
	return networkingv1.NetworkPolicyIngressRule{
		Ports: []networkingv1.NetworkPolicyPort{{Protocol: new(corev1.ProtocolTCP), Port: new(intstr.FromInt32(port))}}, From: slices.Concat(sources...),
	}
}

// orDefault returns the default for a missing list. An empty list admits no source.
func orDefault(list, otherwise peers) peers {
	if list == nil {
		return otherwise
	}
	return list
}

// NetworkPolicies returns the policies for incoming connections, if the spec asks for them.
func (c *Cluster) NetworkPolicies(operatorNamespace string) []*networkingv1.NetworkPolicy {
	spec := c.Spec.NetworkPolicy
	if spec == nil {
		return nil
	}
	operator := podsWith(map[string]string{"app.kubernetes.io/name": "moldau-operator"})
	operator[0].NamespaceSelector = &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: operatorNamespace}}
	own := podsWith(map[string]string{api.LabelCluster: c.Cluster, "app.kubernetes.io/managed-by": "moldau-operator"})
	clients := orDefault(spec.Clients, podsWith(nil))
	rules := []networkingv1.NetworkPolicyIngressRule{
		admit(ClientPort, own, operator, clients),
		admit(ControllerPort, podsWith(c.Selector(ComponentNode)), operator),
		admit(httpPort, own, spec.Metrics),
	}
	for _, l := range c.Spec.Listeners {
		if isExternal(l) && l.AllowFrom == nil {
			rules = append(rules, admit(l.Port))
		} else {
			rules = append(rules, admit(l.Port, own, orDefault(l.AllowFrom, clients)))
		}
	}
	policies := []*networkingv1.NetworkPolicy{c.policy(c.nodes(), ComponentNode, rules...)}
	for _, s := range c.Enabled() {
		policies = append(policies, c.policy(c.ServiceName(s), s.Name, admit(s.port, own, operator, spec.Metrics, orDefault(s.AllowFrom, clients))))
	}
	return policies
}

func (c *Cluster) policy(name, component string, rules ...networkingv1.NetworkPolicyIngressRule) *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{ObjectMeta: c.owned(name, component), Spec: networkingv1.NetworkPolicySpec{
		PodSelector: metav1.LabelSelector{MatchLabels: c.Selector(component)},
		PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}, Ingress: rules,
	}}
}

func (c *Cluster) checkPolicy() error {
	if c.Spec.NetworkPolicy != nil && c.Spec.Monitoring != nil && c.Spec.NetworkPolicy.Metrics == nil {
		return errors.New("the network policy would block spec.monitoring: list Prometheus in spec.networkPolicy.metrics")
	}
	return nil
}

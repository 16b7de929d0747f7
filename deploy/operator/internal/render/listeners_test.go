package render

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func listener(fields string) string {
	return base + "listeners: [{name: out, port: 9094, " + fields + "}]\n"
}

func TestInvalidListeners(t *testing.T) {
	for _, c := range [][2]string{
		{listener("type: internal}, {name: out, port: 9095, type: internal"), "the name out is already used"},
		{listener("type: internal}, {name: in, port: 9093, type: internal"), "port 9093 is already used"},
		{listener("type: internal, domain: example.com"), "cluster-ip"},
		{listener("type: loadbalancer, brokers: {1: {host: a.example}, 2: {host: A.example}}"), "a.example:9094 is already used"},
		{listener("type: nodeport, bootstrap: {nodePort: 30000}, brokers: {1: {nodePort: 30000}}"), "node port 30000"},
		{listener("type: nodeport, brokers: {1: {host: '$(SECRET)'}}"), "invalid host"},
		{listener("type: nodeport, service: {loadBalancerSourceRanges: [10.0.0.0/8]}"), "require the type loadbalancer"},
		{listener("type: nodeport, allowFrom: []"), "requires spec.networkPolicy"},
		{listener("type: nodeport") + "tls: {secretName: own}", "tlsSecretName is required"},
		{listener("type: nodeport, authentication: {type: oauth, issuer: 'https://id.example'}"), "requires issuer and audience"},
		{listener("type: nodeport, authentication: {type: tls}, config: {ssl.client.auth: none}"), "cannot set ssl.client.auth"},
		{listener("type: nodeport, authentication: {type: tls}, config: {ssl.principal.mapping.rules: DEFAULT}"), "requires clientCASecretName"},
		{listener("type: nodeport, authentication: {type: tls, clientCASecretName: ca}, config: {ssl.principal.mapping.rules: x}"), "expected DEFAULT"},
		{listener("type: nodeport, config: {max.connections: many}"), "many"},
	} {
		if _, err := parse(t, c[0]); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s\ngot %v, want an error with %q", c[0], err, c[1])
		}
	}
}

func TestAdvertisedAddresses(t *testing.T) {
	stored := &corev1.Service{Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{NodePort: 31000}}}}
	stored.Name = "demo-out-1"
	stored.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "2001:db8::1"}, {IP: "203.0.113.2"}, {IP: "203.0.113.1"}}
	for _, test := range [][2]string{
		{"type: internal", "demo-1.demo-nodes.ns.svc.cluster.local:9094"},
		{"type: cluster-ip", "demo-out-1.ns.svc.cluster.local:9094"},
		{"type: cluster-ip, brokers: {1: {host: '2001:db8::2', port: 443}}", "[2001:db8::2]:443"},
		{"type: nodeport", "$(NODE_ADDRESS):31000"},
		{"type: loadbalancer, brokers: {2: {host: other.example}}", "203.0.113.1:9094"},
		{"type: loadbalancer, domain: example.com", "demo-out-1.example.com:9094"},
	} {
		c := valid(t, listener(test[0]))
		address, known := c.ListenerAddress(c.Spec.Listeners[0], 1, stored)
		n := c.Wanted[1]
		n.Addresses = map[string]Address{"out": address}
		if args := fmt.Sprint(c.Pod(n, Discovery{}, "a").Spec.Containers[0].Args); !known || !strings.Contains(args, ",OUT://"+test[1]+" ") {
			t.Errorf("%s: want %s in %s", test[0], test[1], args)
		}
	}
}

package container

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/httpclient"
)

const (
	// nodeVariable names the Kubernetes node of the pod.
	nodeVariable = "MOLDAU_KUBERNETES_NODE"
	// rackLabelVariable names the label of that node whose value becomes broker.rack.
	rackLabelVariable = "MOLDAU_KUBERNETES_RACK_LABEL"
	// loadBalancerVariable names the pod's own service of the type LoadBalancer.
	loadBalancerVariable = "MOLDAU_KUBERNETES_LOAD_BALANCER"
	// addressReference in advertised.listeners is replaced with the address of that load balancer, or
	// else of the node.
	addressReference = "${kubernetes:address}"

	// accountDir contains the credentials of the pod's service account.
	accountDir = "/var/run/secrets/kubernetes.io/serviceaccount/"
	// apiTimeout limits a request. After a failure the process exits, and the kubelet restarts it.
	apiTimeout       = 20 * time.Second
	responseBytesMax = 4 << 20
)

// kubernetesObject holds the relevant fields of a Node or a Service.
type kubernetesObject struct {
	Message  string // the reason for an error
	Metadata struct{ Labels map[string]string }
	Status   struct {
		Addresses    []struct{ Type, Address string }
		LoadBalancer struct {
			Ingress []struct{ IP, Hostname string }
		}
	}
}

// kubernetesAPI reads objects with the pod's service account.
type kubernetesAPI struct {
	env  map[string]string
	read func(file string) ([]byte, error)
}

// askKubernetes sets the rack and the external address, which Kubernetes does not pass to a pod. It
// sends no request unless the configuration asks for one of them.
func (c *Config) askKubernetes(environ []string) error {
	api := kubernetesAPI{env: map[string]string{}, read: c.read}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		api.env[name] = value
	}
	if rack, _ := c.get("broker.rack"); rack == "" && api.env[rackLabelVariable] != "" {
		label := api.env[rackLabelVariable]
		node, err := api.node()
		if err != nil {
			return fmt.Errorf("%s: %w", rackLabelVariable, err)
		}
		if rack = node.Metadata.Labels[label]; rack == "" {
			c.warn("the broker has no rack: the Kubernetes node %s has no label %s", api.env[nodeVariable], label)
		} else {
			c.add(rackLabelVariable, "broker.rack", rack)
		}
	}
	if listeners, _ := c.get("advertised.listeners"); strings.Contains(listeners, addressReference) {
		address, err := api.address()
		if err != nil {
			return fmt.Errorf("cannot resolve %s in advertised.listeners: %w", addressReference, err)
		}
		if strings.Contains(address, ":") {
			address = "[" + address + "]"
		}
		for i, p := range c.Properties {
			if p.Name == "advertised.listeners" {
				c.Properties[i].Value = strings.ReplaceAll(p.Value, addressReference, address)
			}
		}
	}
	return nil
}

// address returns the host name or IP address at which external clients reach the pod.
func (k kubernetesAPI) address() (string, error) {
	if name := k.env[loadBalancerVariable]; name != "" {
		namespace, err := k.read(accountDir + "namespace")
		if err != nil {
			return "", err
		}
		service, err := k.get("namespaces/" + url.PathEscape(strings.TrimSpace(string(namespace))) + "/services/" + url.PathEscape(name))
		if err != nil {
			return "", err
		}
		if ingress := service.Status.LoadBalancer.Ingress; len(ingress) > 0 {
			return cmp.Or(ingress[0].Hostname, ingress[0].IP), nil
		}
		return "", fmt.Errorf("the load balancer of the service %s has no address yet", name)
	}
	node, err := k.node()
	if err != nil {
		return "", err
	}
	for _, kind := range []string{"ExternalIP", "ExternalDNS", "InternalIP"} {
		for _, a := range node.Status.Addresses {
			if a.Type == kind && a.Address != "" {
				return a.Address, nil
			}
		}
	}
	return "", fmt.Errorf("the Kubernetes node %s has no address", k.env[nodeVariable])
}

func (k kubernetesAPI) node() (*kubernetesObject, error) {
	if k.env[nodeVariable] == "" {
		return nil, fmt.Errorf("set %s to the pod's spec.nodeName", nodeVariable)
	}
	return k.get("nodes/" + url.PathEscape(k.env[nodeVariable]))
}

// get returns the object at a path of the core API.
func (k kubernetesAPI) get(path string) (*kubernetesObject, error) {
	host, port := k.env["KUBERNETES_SERVICE_HOST"], k.env["KUBERNETES_SERVICE_PORT"]
	if host == "" {
		return nil, errors.New("the process does not run in a Kubernetes pod")
	}
	token, tokenErr := k.read(accountDir + "token")
	ca, caErr := k.read(accountDir + "ca.crt")
	if err := cmp.Or(tokenErr, caErr); err != nil {
		return nil, fmt.Errorf("%w; set automountServiceAccountToken", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca) // with an empty pool, the handshake fails
	req, err := http.NewRequest(http.MethodGet, "https://"+net.JoinHostPort(host, port)+"/api/v1/"+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	client := httpclient.New(httpclient.Options{Direct: true, TLS: &tls.Config{RootCAs: roots}, Timeout: apiTimeout, NoKeepAlive: true})
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var object kubernetesObject
	err = json.NewDecoder(io.LimitReader(resp.Body, responseBytesMax)).Decode(&object)
	if resp.StatusCode != http.StatusOK { // the status field of an error is a string, so decoding sets only the message
		err = errors.New(cmp.Or(object.Message, resp.Status))
	}
	if err != nil {
		return nil, fmt.Errorf("get %s from the Kubernetes API: %w", path, err)
	}
	return &object, nil
}

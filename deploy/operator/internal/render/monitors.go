package render

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/moldau/moldau/deploy/monitoring"
)

// MonitoringAPI is the API version of the Prometheus operator's resources.
const MonitoringAPI = "monitoring.coreos.com/v1"

// The file with the token that a scrape must send, and the property that names it.
const (
	tokenFile     = credentialsDir + "/" + keyToken
	tokenProperty = "moldau.http.metrics.token.file"
)

// requireToken gives the pod of a node the metrics token, unless the spec names another file.
func (c *Cluster) requireToken(pod *corev1.Pod, n Node) {
	if _, own := c.properties(n)[tokenProperty]; own {
		return
	}
	for _, volume := range pod.Spec.Volumes {
		if volume.Name == "credentials" {
			volume.Secret.Items = append(volume.Secret.Items, corev1.KeyToPath{Key: keyToken, Path: keyToken})
		}
	}
	container := &pod.Spec.Containers[0]
	container.Args = append(container.Args, "--set="+tokenProperty+"="+tokenFile)
}

type fields = map[string]any

// Monitors returns the objects for the Prometheus operator, if the spec asks for them. alerts is a
// Prometheus rule file.
func (c *Cluster) Monitors(alerts []byte) ([]*unstructured.Unstructured, error) {
	if c.Spec.Monitoring == nil {
		return nil, nil
	}
	objects := []*unstructured.Unstructured{c.podMonitor(c.nodes(), ComponentNode, "moldau", fields{"port": "metrics"})}
	for _, s := range c.Enabled() {
		objects = append(objects, c.podMonitor(c.ServiceName(s), s.Name, s.Name, fields{"port": "https", "scheme": "https", "tlsConfig": fields{
			"serverName": c.host(c.ServiceName(s)), "ca": fields{"secret": fields{"name": c.TrustSecret(), "key": KeyTrusted}},
		}}))
	}
	if wanted := c.Spec.Monitoring.Alerts; wanted != nil && !*wanted {
		return objects, nil
	}
	rules, err := c.scopeAlerts(alerts)
	return append(objects, c.monitoringObject("PrometheusRule", c.Cluster, ComponentNode, rules)), err
}

// scope returns the value of the label cluster.
func (c *Cluster) scope() string { return c.Namespace + "/" + c.Cluster }

func (c *Cluster) podMonitor(name, component, job string, endpoint fields) *unstructured.Unstructured {
	endpoint["interval"] = cmp.Or(c.Spec.Monitoring.Interval, "30s")
	endpoint["authorization"] = fields{"credentials": fields{"name": c.CredentialsSecret(), "key": keyToken}}
	// The alerts and dashboards expect these job names, and an instance that survives a restart.
	endpoint["relabelings"] = []any{
		fields{"action": "replace", "targetLabel": "job", "replacement": job},
		fields{"action": "replace", "targetLabel": "instance", "sourceLabels": []any{"__meta_kubernetes_pod_name"}},
		fields{"action": "replace", "targetLabel": "host", "sourceLabels": []any{"__meta_kubernetes_pod_node_name"}},
		fields{"action": "replace", "targetLabel": "cluster", "replacement": c.scope()},
	}
	labels := fields{}
	for label, value := range c.Selector(component) {
		labels[label] = value
	}
	return c.monitoringObject("PodMonitor", name, component, fields{"selector": fields{"matchLabels": labels}, "podMetricsEndpoints": []any{endpoint}})
}

// scopeAlerts limits each selector to this cluster. Otherwise the rules of each cluster would report all clusters.
func (c *Cluster) scopeAlerts(alerts []byte) (fields, error) {
	var file struct {
		Groups []struct {
			Name  string   `json:"name"`
			Rules []fields `json:"rules"`
		} `json:"groups"`
	}
	if err := yaml.UnmarshalStrict(alerts, &file); err != nil {
		return nil, fmt.Errorf("cannot parse the alerts: %w", err)
	}
	var groups []any
	for _, group := range file.Groups {
		var rules []any
		for _, rule := range group.Rules {
			rule["expr"] = monitoring.Scope(fmt.Sprint(rule["expr"]), fmt.Sprintf("cluster=%q", c.scope()))
			if labels, ok := rule["labels"].(fields); ok {
				labels["namespace"] = c.Namespace
			}
			rules = append(rules, rule)
		}
		groups = append(groups, fields{"name": group.Name, "rules": rules})
	}
	return fields{"groups": groups}, nil
}

func (c *Cluster) monitoringObject(kind, name, component string, spec fields) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: fields{"apiVersion": MonitoringAPI, "kind": kind, "spec": spec}}
	o.SetName(name)
	o.SetNamespace(c.Namespace)
	o.SetLabels(merge(c.Spec.Monitoring.Labels, c.Meta(name, component).Labels))
	o.SetOwnerReferences(c.Owner())
	return o
}

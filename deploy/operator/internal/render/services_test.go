package render

import (
	"crypto/rand"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestInvalidServices(t *testing.T) {
	for spec, want := range map[string]string{
		"mirror: {}": "source.bootstrap.servers",
		"rest: {config: {authentication.method: NONE}}":                    "the operator manages",
		"sql: {pod: {volumes: [{name: tls}]}}":                             "volume name tls",
		"sql: {pod: {volumeMounts: [{name: a, mountPath: /etc/moldau/}]}}": "overlaps",
		"networkPolicy: {}\nmonitoring: {}":                                "networkPolicy.metrics",
	} {
		if _, err := parse(t, base+spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want an error with %q", spec, err, want)
		}
	}
}

// TestManual validates the parts of specs in the manual.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/how-to/run-the-operator.md")
	parts := regexp.MustCompile("```yaml\n(?:#.*\n)?spec:(\n[^`]*)```").FindAllSubmatch(page, -1)
	if len(parts) == 0 {
		t.Fatalf("found no specs: %v", err)
	}
	for _, part := range parts {
		valid(t, base+strings.ReplaceAll(string(part[1]), "\n  ", "\n"))
	}
}

func TestCredentials(t *testing.T) {
	c := valid(t, base+"registry: {}\nsql: {}")
	first := c.Credentials(nil, rand.Text)
	if !reflect.DeepEqual(c.Credentials(first, rand.Text), first) {
		t.Error("the credentials change in each pass")
	}
	foreign := valid(t, base+"registry: {}\nsql: {config: {ksql.schema.registry.url: 'https://other'}}").Credentials(first, rand.Text)
	if !strings.Contains(string(first["sql.properties"]), "user.info=moldau-operator-sql:") || strings.Contains(string(foreign["sql.properties"]), "user.info") {
		t.Error("only the cluster's own registry must receive the password")
	}
}

func TestMetricsNeedTheToken(t *testing.T) {
	c := valid(t, base+"registry: {}\nmonitoring: {alerts: false}")
	old := map[string][]byte{KeyPassword: []byte("a"), KeyNodeLogin: []byte("b")}
	if len(c.Credentials(old, rand.Text)[keyToken]) == 0 {
		t.Error("an existing cluster gets no token")
	}
	node := c.Pod(c.Wanted[1], Discovery{}, "a")
	for _, spec := range []corev1.PodSpec{node.Spec, c.StatefulSet(c.Enabled()[0], nil, "").Spec.Template.Spec} {
		args := strings.Join(spec.Containers[0].Args, " ")
		const want = "token.file=/etc/moldau/credentials/metrics-token"
		if !strings.Contains(args, want) || strings.Contains(args, "public") {
			t.Errorf("got the arguments %s", args)
		}
		if items := fmt.Sprint(spec.Volumes[1].Secret.Items); !strings.Contains(items, "metrics-token") {
			t.Errorf("the pod mounts only %s", items)
		}
	}
	if strings.Contains(fmt.Sprint(c.stablePod(c.Wanted[1])), "metrics-token") {
		t.Error("the token would restart the nodes of an earlier operator")
	}
	monitors, err := c.Monitors(nil)
	if got := strings.Count(fmt.Sprint(monitors[0], monitors[1]), "key:metrics-token name:demo-credentials"); got != 2 {
		t.Errorf("%d monitors send the token: %v", got, err)
	}
	own := valid(t, base+"config: {moldau.http.metrics.token.file: /mnt/token}")
	if strings.Contains(fmt.Sprint(own.Pod(own.Wanted[1], Discovery{}, "a")), "metrics-token") {
		t.Error("the operator's token replaces the file of the spec")
	}
}

func TestPodsAvoidEachOthersHosts(t *testing.T) {
	c := valid(t, strings.Replace(base, "storage:", "pod: {affinity: {podAntiAffinity: {}}}, storage:", 1)+"connect: {}")
	pod := c.Pod(c.Wanted[1], Discovery{}, "a")
	for _, spec := range []corev1.PodSpec{pod.Spec, c.StatefulSet(c.Enabled()[0], nil, "").Spec.Template.Spec} {
		terms := spec.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution
		if len(terms) == 0 || terms[0].PodAffinityTerm.TopologyKey != corev1.LabelHostname {
			t.Errorf("got %+v", terms)
		}
	}
	if c.Outdated(pod, true, c.Wanted[1], Discovery{}) {
		t.Error("rendering a pod has changed the spec")
	}
}

func TestNetworkPolicies(t *testing.T) {
	c := valid(t, listener("type: nodeport}, {name: closed, port: 9095, type: nodeport, allowFrom: []")+"registry: {allowFrom: []}\nnetworkPolicy: {}")
	got := map[int32]string{}
	for _, policy := range c.NetworkPolicies("system") {
		for _, rule := range policy.Spec.Ingress {
			var sources []string
			for _, peer := range rule.From {
				switch labels := peer.PodSelector.MatchLabels; {
				case peer.NamespaceSelector != nil:
					sources = append(sources, peer.NamespaceSelector.MatchLabels[corev1.LabelMetadataName])
				case len(labels) == 0:
					sources = append(sources, "namespace")
				case labels[LabelComponent] == ComponentNode:
					sources = append(sources, "nodes")
				default:
					sources = append(sources, "own")
				}
			}
			got[rule.Ports[0].Port.IntVal] = strings.Join(sources, " ")
		}
	}
	want := map[int32]string{9092: "own system namespace", 9093: "nodes system", 9644: "own", 9094: "", 9095: "own", 8081: "own system"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAlertsCoverOneCluster(t *testing.T) {
	rules, err := valid(t, base).scopeAlerts([]byte(`groups: [{name: a, rules: [{expr: 'up{job="moldau"} < max(kafka_x)'}]}]`))
	const want = `up{cluster="ns/demo",job="moldau"} < max(kafka_x{cluster="ns/demo"})`
	if !strings.Contains(fmt.Sprint(rules), want) {
		t.Errorf("got %v and %v, want %s", rules, err, want)
	}
}

func TestNodeProperties(t *testing.T) {
	c := valid(t, base+"registry: {config: {kafkastore.topic: schemas}}\nsuperUsers: [ann, 'Group:ops']")
	p := c.properties(c.Wanted[1])
	if p["moldau.schema.registry.topic"] != "schemas" || !strings.HasSuffix(p["super.users"], ";User:ann;Group:ops") {
		t.Errorf("got %v", p)
	}
}

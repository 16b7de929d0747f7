package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

const chartServices = `services: {registry: {enabled: true, replicas: 2}, connect: {enabled: true}, console: {enabled: true}, sql: {enabled: true},
  rest: {enabled: true}, balancer: {enabled: true}, mirror: {enabled: true, config: {source.bootstrap.servers: "old:9092"}}}
`

// chartInstallCRDs installs the real definitions of the custom resources that the chart creates.
func chartInstallCRDs(t *testing.T, n *Namespace) {
	const prometheus = "example/prometheus-operator-crd/monitoring.coreos.com_"
	for module, files := range map[string][]string{
		"github.com/cert-manager/cert-manager@v1.19.1":               {"deploy/crds/cert-manager.io_certificates.yaml", "deploy/crds/cert-manager.io_issuers.yaml"},
		"github.com/prometheus-operator/prometheus-operator@v0.86.1": {prometheus + "podmonitors.yaml", prometheus + "prometheusrules.yaml"},
	} {
		download := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", module)
		download.Dir = t.TempDir()
		out, err := download.Output()
		if err != nil {
			peer.Skip(t, module, fmt.Sprintf("cannot be downloaded: %v: %s", err, out))
		}
		var downloaded struct{ Dir string }
		must(t, json.Unmarshal(out, &downloaded))
		for _, file := range files {
			n.Kubectl("apply", "--server-side", "--filename", filepath.Join(downloaded.Dir, file))
		}
	}
	Eventually(t, "the definitions", func() error { // kubectl fails on a definition that has no status yet
		_, err := n.TryKubectl("wait", "customresourcedefinitions", "--all", "--for=condition=Established")
		return err
	})
}

// render returns the manifests that an installation would create.
func (r *chartRelease) render(name string, flags ...string) (string, error) {
	return r.renderOffline(name, append(flags, "--dry-run=server")...)
}

// renderOffline returns the manifests of a release without contacting the cluster, as Argo CD does.
func (r *chartRelease) renderOffline(name string, flags ...string) (string, error) {
	return r.TryHelm(append(append([]string{"template", name, chartDir}, r.flags()...), flags...)...)
}

func TestChartPassesLintAndServerValidation(t *testing.T) {
	r := newChartRelease(t)
	chartInstallCRDs(t, r.Namespace)
	r.Kubectl("label", "namespace", r.Name, "pod-security.kubernetes.io/warn=restricted")
	r.image = "example.com/moldau:1"
	const secure = "tls: {enabled: true}\nauth: {enabled: true}\n"
	const open = "tls: {enabled: false}\nauth: {enabled: false}\n"
	const monitored = "metrics: {podMonitor: {enabled: true}, rules: {enabled: true}, labels: {release: a}}\n" +
		"networkPolicy: {monitoring: [{namespaceSelector: {}}]}\n"
	longest := strings.Repeat("n", 53)
	for _, test := range []struct{ name, values, want string }{
		{"moldau", "", "node.id=2"},
		{"bare", "services: null", "node.id=2"},
		{"single", "{replicas: 1, controllers: 1, podDisruptionBudget: {enabled: false}, rack: {enabled: false}}", "automountServiceAccountToken: false"},
		{"large", "{replicas: 12, controllers: 5, rack: {label: kubernetes.io/hostname}, clusterDomain: corp.internal}", ".svc.corp.internal:9093"},
		{"finalize", secure + "finalizeLevel: 3", "--level=3"},
		{"services", open + chartServices + monitored, "kind: PodMonitor"},
		{longest, secure + chartServices + monitored + "external: {type: LoadBalancer, domain: example.com}", "scheme: https"},
		{"node-port", fmt.Sprintf("tls: {enabled: false}\nexternal: {type: NodePort, nodePort: %d}", chartNodePort()),
			"${kubernetes:address}"},
		{"balancer", secure + `external: {type: LoadBalancer, hosts: [a.example.com, 192.0.2.1, "2001:db8::1"], annotations: {a: "1"},
  loadBalancerClass: example.com/lb, loadBalancerSourceRanges: [192.0.2.0/24]}`, "EXTERNAL://[2001:db8::1]:9094"},
		{"cert-manager", "tls: {enabled: true, certManager: {enabled: true}, extraHosts: [192.0.2.1]}\n" + chartServices, "selfSigned"},
		{"issuer", "tls: {enabled: true, certManager: {enabled: true, issuerRef: {name: own, kind: ClusterIssuer}}}", "ClusterIssuer"},
		{"existing", "tls: {enabled: true, existingSecret: a, existingServicesSecret: b}\nauth: {enabled: true, existingSecret: c, superUsers: [ann]}\n" +
			chartServices, "super.users=User:admin;User:node;User:ann"},
		{"public", secure + "external: {type: LoadBalancer, domain: example.com, tls: {issuerRef: {name: acme}, extraHosts: [example.com]}}",
			`dnsNames: ["example.com","*.example.com"]`},
		{"fixed", secure + `external: {type: LoadBalancer, hosts: [a, a, a], externalTrafficPolicy: Local, bootstrap: {port: 9000},
  nodes: [{loadBalancerIP: 192.0.2.1}, {port: 9095, annotations: {a: b}}, {advertisedPort: 443}]}`, "EXTERNAL://a:443"},
		{"policies", chartServices + monitored, "kind: NetworkPolicy"},
		{"token", monitored, `authorization: {credentials: {name: "token-moldau-metrics", key: token}}`},
		{"rest", secure + "services: {rest: {enabled: true, config: {authentication.method: CERTIFICATE}}}", `"--allow=moldau-rest","--operation=all"`},
		{"1st", "fullnameOverride: first", "name: first-nodes"},
		{"numbers", `config: {log: {segment: {bytes: 1073741824}}, log.cleaner.min.cleanable.ratio: 0.5, log.cleanup.policy: [compact, delete]}`,
			"ratio=0.5\n    log.cleanup.policy=compact,delete\n    log.dirs=/var/lib/kafka/data/log\n    log.segment.bytes=1073741824"},
		{"text", `config: {a: "x\\y\nnode.id=7 {{ z }}"}`, `a=x\\y\nnode.id=7 {{ z }}`},
		{"pods", `
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
podLabels: {team: "1"}
podAnnotations: {a: "true"}
serviceAccountAnnotations: {a: b}
priorityClassName: high
image: {pullSecrets: [registry]}
nodeSelector: {disk: ssd}
tolerations: [{key: kafka, operator: Exists}]
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a, labelSelector: {}}]}}
env: [{name: A, value: b}]
volumes: [{name: extra, emptyDir: {}}]
volumeMounts: [{name: extra, mountPath: /extra}]
persistence: {size: 1.5Ti, storageClass: fast}
services: {connect: {enabled: true, env: [{name: A, value: b}], volumes: [{name: extra, emptyDir: {}}],
  volumeMounts: [{name: extra, mountPath: /extra}], tolerations: [{operator: Exists}], resources: {limits: {cpu: 2}}}}`, "/extra"},
	} {
		r.values = test.values
		r.Helm(append([]string{"lint", "--strict", chartDir}, r.flags()...)...)
		manifests, err := r.render(test.name)
		must(t, err)
		if !strings.Contains(manifests, test.want) {
			t.Errorf("%s: the manifests do not contain %q", test.name, test.want)
		}
		if err := r.TryApply(manifests, "--dry-run=server", "--validate=strict", "--warnings-as-errors"); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
	}
	r.values = ""
	r.set = []string{chartOpen}
	manifests, err := r.renderOffline("moldau", "--kube-version=1.35.0")
	if err != nil || !strings.Contains(manifests, "MOLDAU_KUBERNETES_RACK_LABEL") {
		t.Errorf("without a cluster, the rack must not depend on the version: %v", err)
	}
	manifests, err = r.renderOffline("moldau", "--kube-version=1.35.0", "--api-versions=apps/v1/StatefulSet")
	if err != nil || strings.Contains(manifests, "ClusterRole") {
		t.Errorf("Kubernetes 1.35 must not need a ClusterRole: %v", err)
	}
}

func TestChartGivesEachServiceItsIdentity(t *testing.T) {
	r := newChartRelease(t)
	r.image, r.values = "example.com/moldau:1", `
rack: {enabled: false}
serviceAccountName: brokers
podLabels: {team: all}
env: [{name: KEY, value: "vault://vault.invalid/transit/k?auth=kubernetes&role=r"}]
services:
  connect: {enabled: true, serviceAccountAnnotations: {role: sinks}, podLabels: {team: data}}
  console: {enabled: true, podAnnotations: {vault.hashicorp.com/agent-inject: "true"}}
  sql: {enabled: true, serviceAccountName: own, mountServiceAccountToken: true}`
	manifests, err := r.render("moldau")
	must(t, err)
	got, err := r.Run(manifests, "kubectl", "create", "--dry-run=server", "--filename=-", "--output=jsonpath={.kind}/{.metadata.name} {.metadata.annotations.role}"+
		`{.spec.unhealthyPodEvictionPolicy}{..serviceAccountName} {..automountServiceAccountToken} {..team}{"\n"}`)
	must(t, err)
	for _, want := range []string{
		"StatefulSet/moldau brokers true all", "StatefulSet/moldau-connect moldau-connect false data", "StatefulSet/moldau-console moldau-console true all",
		"StatefulSet/moldau-sql own true all", "ServiceAccount/moldau-connect sinks", "PodDisruptionBudget/moldau-connect AlwaysAllow",
	} {
		if !strings.Contains(got, want) || strings.Count(got, "ServiceAccount/") != 2 {
			t.Errorf("want two accounts and %q in:\n%s", want, got)
		}
	}
}

// chartManifests renders the chart without a cluster.
func chartManifests(t *testing.T, values, set string) []byte {
	t.Helper()
	peer.Heavy(t) // Helm is installed with Kubernetes
	helm := exec.CommandContext(t.Context(), Program(t, "helm"), "template", "moldau", chartDir, "--values=-", "--kube-version=1.34.0",
		"--set=image.repository=example.com/moldau,image.tag=v1,"+chartOpen, "--set="+set)
	helm.Stdin = strings.NewReader(values)
	manifests, err := helm.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, manifests)
	}
	return manifests
}

func TestChartGivesEachNodeTheReplicationPath(t *testing.T) {
	manifests := string(chartManifests(t, "config: {moldau.store.url: 's3://bucket'}", "replicas=4,config.moldau.replication.path=store"))
	if strings.Count(manifests, " moldau.replication.path=store\n") != 4 || !strings.Contains(manifests, "MOLDAU_KUBERNETES_RACK_LABEL") {
		t.Errorf("want the path and a rack for four nodes in:\n%s", manifests)
	}
}

func TestChartLetsEveryServiceReportItsHealth(t *testing.T) {
	manifests := chartManifests(t, chartServices, "auth.enabled=true,auth.existingSecret=own")
	for _, service := range []string{"registry", "connect", "console", "sql", "rest", "balancer", "mirror"} {
		// Alter implies Describe.
		if !regexp.MustCompile(`"--allow=moldau-` + service + `","--operation=(describe|alter)(,[a-z-]+)?","--cluster"`).Match(manifests) {
			t.Errorf("the user of service %s may not describe the cluster", service)
		}
	}
}

func TestChartRejectsInvalidValues(t *testing.T) {
	r := newChartRelease(t)
	r.image = "example.com/moldau:1"
	for _, test := range [][2]string{
		{"replicaCount: 5", "replicaCount"},
		{"services: {registy: {enabled: true}}", "registy"},
		{"controllers: 2", "controllers"},
		{"replicas: 2", "must not be less than controllers"},
		{"config: {listeners: x}", "remove listeners from config"},
		{"config: {log.retention.ms: 9223372036854775807}", "put it in quotes"},
		{"tls: {enabled: false, certManager: {enabled: true}}", "require tls.enabled"},
		{"auth: {enabled: false, existingSecret: a}", "require auth.enabled"},
		{"{auth: {enabled: false}, external: {type: NodePort}}", "requires auth.enabled"},
		{"auth: {enabled: null}", "enabled"},
		{"auth: {enabled: 'false'}", "enabled"},
		{"networkPolicy:", "networkPolicy"},
		{"{auth: {existingSecret: a}, networkPolicy: {enabled: false}, metrics: {podMonitor: {enabled: true}}}",
			"set metrics.existingSecret"},
		{"{auth: {enabled: true}, external: {type: NodePort, hosts: [a]}}", "one host for each node"},
		{"{auth: {enabled: true}, tls: {enabled: true}, external: {type: NodePort}}", "must contain the external addresses"},
		{"{auth: {enabled: true}, external: {type: LoadBalancer, hosts: [a, b, A]}}", "0 and 2 would both advertise a:9094"},
		{"external: {tls: {existingSecret: a}}", "require external.type and tls.enabled"},
		{"{serviceAccountName: a, serviceAccountAnnotations: {b: c}}", "annotate it yourself"},
		{"{networkPolicy: {enabled: true}, metrics: {podMonitor: {enabled: true}}}", "would block Prometheus"},
		{"services: {mirror: {enabled: true}}", "source.bootstrap.servers"},
	} {
		r.values = test[0]
		if _, err := r.render("moldau"); err == nil || !strings.Contains(err.Error(), test[1]) {
			t.Errorf("%s: got %v, want an error with %q", test[0], err, test[1])
		}
	}
	r.values = ""
	if _, err := r.render("1prod"); err == nil || !strings.Contains(err.Error(), "starts with a letter") {
		t.Errorf("a name that starts with a digit: got %v", err)
	}
}

// TestChartRulesSelectOneCluster lets Prometheus parse the rules, and checks that every selector has the
// cluster's label.
func TestChartRulesSelectOneCluster(t *testing.T) {
	r := newChartRelease(t)
	promtool := peer.Program(t, "promtool")
	r.image, r.values = "example.com/moldau:1", "metrics: {podMonitor: {enabled: true}, rules: {enabled: true}}"
	manifests, err := r.renderOffline("moldau", "--set="+chartOpen, "--show-only=templates/monitoring.yaml")
	must(t, err)
	_, rule, _ := strings.Cut(manifests, "kind: PrometheusRule")
	_, rules, _ := strings.Cut(rule, "\nspec:\n")
	file := filepath.Join(t.TempDir(), "rules.yml")
	must(t, os.WriteFile(file, []byte(rules), 0o644))
	if out, err := exec.Command(promtool, "check", "rules", file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	source, err := os.ReadFile(chartDir + "/files/alerts.yml")
	must(t, err)
	want := 0
	for _, expr := range regexp.MustCompile(`expr: .*`).FindAllString(string(source), -1) {
		want += strings.Count(expr, "moldau_") + strings.Count(expr, "kafka_") + strings.Count(expr, "up{")
	}
	if got := strings.Count(rules, `{cluster="`+r.Name+`/moldau"`); got != want || want == 0 {
		t.Errorf("%d of %d selectors have the cluster's label", got, want)
	}
}

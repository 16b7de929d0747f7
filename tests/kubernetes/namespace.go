package kubernetes

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	// freeVolumes is the number of unclaimed persistent volumes that the running tests share.
	freeVolumes = 40
	// keepEnv set to 1 keeps the namespace of a failed test.
	keepEnv = "KUBERNETES_KEEP"
)

// Namespace is the Kubernetes namespace of one test. Its methods fail that test on an error, unless
// they return the error.
type Namespace struct {
	*Cluster
	Name string
	t    testing.TB
}

// Namespace creates a namespace that enforces the restricted Pod Security Standard. The namespace
// is deleted at the end of the test. If the test has failed, its pods, events and logs are reported.
func (c *Cluster) Namespace(t testing.TB) *Namespace {
	t.Helper()
	n := &Namespace{Cluster: c, Name: "test-" + randomName(), t: t}
	n.Apply(fmt.Sprintf("apiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: restricted}}\n", n.Name))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(n.Report())
			if os.Getenv(keepEnv) == "1" {
				return
			}
		}
		if _, err := n.TryKubectl("delete", "namespace", n.Name, "--wait=false"); err != nil {
			t.Error(err)
		}
	})
	n.provideVolumes()
	return n
}

// With returns the same namespace for a subtest.
func (n *Namespace) With(t testing.TB) *Namespace {
	return &Namespace{Cluster: n.Cluster, Name: n.Name, t: t}
}

// provideVolumes creates empty local volumes of the default storage class, and deletes the volumes
// whose claims were deleted. Like a new ext4 disk, a volume belongs to root and contains lost+found.
func (n *Namespace) provideVolumes() {
	n.t.Helper()
	unlock, err := lock(n.path("volumes"))
	must(n.t, err)
	defer unlock()
	volumes := func(phase string) []string {
		return strings.Fields(n.Get("persistentvolumes", `{.items[?(@.status.phase=="`+phase+`")].metadata.name}`))
	}
	if released := volumes("Released"); len(released) > 0 {
		n.Kubectl(append([]string{"delete", "persistentvolume", "--ignore-not-found", "--wait=false"}, released...)...)
		for _, name := range released {
			must(n.t, os.RemoveAll(n.path("volumes/"+name)))
		}
	}
	var manifests []string
	for range freeVolumes - len(volumes("Available")) {
		name := "volume-" + randomName()
		dir := n.path("volumes/" + name)
		must(n.t, errors.Join(os.Mkdir(dir, 0o755), os.Mkdir(filepath.Join(dir, "lost+found"), 0o700)))
		manifests = append(manifests, fmt.Sprintf(`apiVersion: v1
kind: PersistentVolume
metadata: {name: %s}
spec:
  storageClassName: local
  capacity: {storage: 1Ti}
  accessModes: [ReadWriteOnce]
  local: {path: %q}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]}}
`, name, dir, NodeName))
	}
	if len(manifests) > 0 {
		n.Apply(strings.Join(manifests, "---\n"))
	}
}

func randomName() string { return strings.ToLower(rand.Text()[:8]) }

// TryKubectl runs kubectl in the namespace and returns its output.
func (n *Namespace) TryKubectl(args ...string) (string, error) {
	return n.Run("", "kubectl", append([]string{"--namespace", n.Name}, args...)...)
}

// Kubectl is like TryKubectl, but fails the test on an error.
func (n *Namespace) Kubectl(args ...string) string {
	n.t.Helper()
	out, err := n.TryKubectl(args...)
	must(n.t, err)
	return out
}

// TryHelm runs helm in the namespace and returns its output.
func (n *Namespace) TryHelm(args ...string) (string, error) {
	return n.Run("", "helm", append([]string{"--namespace", n.Name}, args...)...)
}

// Helm is like TryHelm, but fails the test on an error.
func (n *Namespace) Helm(args ...string) string {
	n.t.Helper()
	out, err := n.TryHelm(args...)
	must(n.t, err)
	return out
}

// TryApply applies YAML documents with server-side apply. flags are further flags of kubectl apply.
func (n *Namespace) TryApply(manifests string, flags ...string) error {
	_, err := n.Run(manifests, "kubectl", append([]string{"--namespace", n.Name, "apply", "--server-side", "--force-conflicts", "--filename", "-"}, flags...)...)
	return err
}

// Apply is like TryApply, but fails the test on an error.
func (n *Namespace) Apply(manifests string, flags ...string) {
	n.t.Helper()
	must(n.t, n.TryApply(manifests, flags...))
}

// Get evaluates a JSONPath template, such as {.status.phase}, on an object such as pod/NAME.
func (n *Namespace) Get(object, template string) string {
	n.t.Helper()
	return n.Kubectl("get", object, "--output", "jsonpath="+template)
}

// Await waits until the object exists and Get returns want.
func (n *Namespace) Await(object, template, want string) {
	n.t.Helper()
	Eventually(n.t, object+" "+template, func() error {
		got, err := n.TryKubectl("get", object, "--output", "jsonpath="+template)
		if err == nil && got != want {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

// AssignLoadBalancer waits for a service, and gives its load balancer an address, which kube-proxy routes.
func (n *Namespace) AssignLoadBalancer(service, ip string) {
	n.t.Helper()
	n.Await("service/"+service, "{.spec.type}", "LoadBalancer")
	n.Kubectl("patch", "service/"+service, "--subresource=status", "--patch", `{"status":{"loadBalancer":{"ingress":[{"ip":"`+ip+`"}]}}}`)
}

// Secret returns the decoded value of a secret's key.
func (n *Namespace) Secret(name, key string) string {
	n.t.Helper()
	value, err := base64.StdEncoding.DecodeString(n.Get("secret/"+name, "{.data."+strings.ReplaceAll(key, ".", `\.`)+"}"))
	must(n.t, err)
	return string(value)
}

// Report returns the namespace's pods, its warning events and the last log lines of each pod.
func (n *Namespace) Report() string {
	var report strings.Builder
	add := func(args ...string) {
		out, err := n.TryKubectl(args...)
		if err != nil {
			out += err.Error()
		}
		fmt.Fprintf(&report, "\n$ kubectl --namespace %s %s\n%s\n", n.Name, strings.Join(args, " "), out)
	}
	add("get", "pods,persistentvolumeclaims", "--output", "wide")
	add("events", "--types", "Warning")
	pods, _ := n.TryKubectl("get", "pods", "--output", "name") // the first command has reported any error
	for pod := range strings.FieldsSeq(pods) {
		add("logs", pod, "--all-containers", "--tail", "25")
	}
	return report.String()
}

package kubernetes

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// signal sends a signal to the process of a node.
func (n *Namespace) signal(pod, name string) {
	n.t.Helper()
	container := strings.TrimPrefix(n.Get("pod/"+pod, "{.status.containerStatuses[0].containerID}"), "containerd://")
	_, err := n.Run("", "ctr", "--namespace=k8s.io", "tasks", "kill", "--signal="+name, container)
	must(n.t, err)
}

// evict returns an error if Kubernetes would not evict a pod.
func (n *Namespace) evict(pod string) error {
	_, err := n.Run(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+pod+`"}}`,
		"kubectl", "create", "--filename=-", "--raw=/api/v1/namespaces/"+n.Name+"/pods/"+pod+"/eviction?dryRun=All")
	return err
}

func (n *Namespace) expectNoEviction(pod string) {
	n.t.Helper()
	if err := n.evict(pod); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		n.t.Errorf("the eviction of %s as a second node: got %v", pod, err)
	}
}

func (n *Namespace) awaitReadiness(pod, want string) {
	n.t.Helper()
	n.Await("pod/"+pod, "{.status.containerStatuses[0].ready}", want)
}

// TestChartRolloutWaitsForFailedNode starts rollouts that skip the chart's checks while node 0 is down.
func TestChartRolloutWaitsForFailedNode(t *testing.T) {
	r := newChartRelease(t)
	r.image, r.set = r.CurrentImage(t), []string{chartOpen}
	r.deploy()
	r.deploy("podAnnotations.revision=second")
	healthy := r.pods("moldau-1", "moldau-2")
	// The liveness probe would restart a node that is only paused, so node 0 loses its image.
	r.Kubectl("set", "image", "pod/moldau-0", "moldau=localhost/missing:1")
	r.Await("poddisruptionbudget/moldau", "{.status.currentHealthy}", "2")
	for _, start := range []func(){
		func() { r.Kubectl("rollout", "restart", "statefulset/moldau") },
		func() { r.Helm("rollback", "moldau", "1") },
	} {
		start()
		r.awaitFirstDeletion()
		r.expectUntouched(healthy, "moldau-1", "moldau-2")
	}
	Eventually(t, "the reason", func() error {
		events := r.Kubectl("get", "events", "--field-selector=reason=FailedDelete")
		return wait.Expect(strings.Contains(events, "another node is down or out of sync"), "got %s", events)
	})
	const bootstrap = ".items[?(@.metadata.generateName=='moldau-')]"
	r.Await("endpointslices", "{"+bootstrap+".endpoints[?(@.conditions.ready==true)].conditions.ready}", "true true")
	r.expectNoEviction("moldau-1")

	t.Log("restart a second node on purpose")
	r.Helm(append([]string{"upgrade", "moldau", chartDir}, r.flags("allowDowntime=true")...)...)
	r.Await("statefulset/moldau", "{.status.updatedReplicas}", "1")
	Eventually(t, "the restarted node", func() error { return r.hasAddress("moldau-2") })
	probe := r.Get("pod/moldau-2", "http://{.status.podIP}:9644{.spec.containers[0].readinessProbe.httpGet.path}")
	chartRequest(t, r.HTTP(nil), "GET", probe, "", "503 broker 0 is down")
	r.awaitReadiness("moldau-1", "true")
	r.Await("poddisruptionbudget/moldau", "{.status.disruptionsAllowed}", "0")
	r.expectNoEviction("moldau-1")
	r.expectNoEviction("moldau-2")
	r.metadata(kgo.SeedBrokers("moldau."+r.Name+".svc:9092"), r.Dialer(nil))
	r.expectUntouched(strings.Fields(healthy)[0]+" ", "moldau-1")

	t.Log("repair the node while a rollout waits")
	r.Kubectl("annotate", "poddisruptionbudget/moldau", "moldau/allow-downtime-")
	r.Kubectl("rollout", "restart", "statefulset/moldau")
	r.Kubectl("delete", "pod/moldau-0")
	r.awaitRollout()

	t.Log("stop all nodes")
	r.Kubectl("scale", "statefulset/moldau", "--replicas=0")
	r.Await("pods", "{.items[*].metadata.name}", "")
}

// awaitFirstDeletion waits until the controller has tried to delete the first pod of a rollout. Only then does it
// report the new generation.
func (r *chartRelease) awaitFirstDeletion() {
	const nodes = "statefulset/moldau"
	r.Await(nodes, "{.status.observedGeneration}", r.Get(nodes, "{.metadata.generation}"))
}

// expectUntouched checks that pods have neither restarted nor begun to terminate. before is a result of pods.
func (r *chartRelease) expectUntouched(before string, names ...string) {
	r.t.Helper()
	for _, name := range names {
		if r.Get("pod/"+name, "{.metadata.deletionTimestamp}") != "" {
			r.t.Fatalf("the rollout stops %s as a second node", name)
		}
	}
	if now := r.pods(names...); now != before {
		r.t.Fatalf("the rollout has stopped a second node: got %s, want %s", now, before)
	}
}

// hasAddress returns an error unless a pod has an IP address.
func (n *Namespace) hasAddress(pod string) error {
	_, err := n.TryKubectl("wait", "pod/"+pod, "--for=jsonpath={.status.podIP}", "--timeout=5s")
	return err
}

// operatorEvictions lets a node fall behind while the operator is paused.
func operatorEvictions(t *testing.T, c *Cluster) {
	o := newOperated(t, c, "demo")
	cluster, _, _ := strings.Cut(o.example("cluster.yaml", c.CurrentImage(t)), "  connect:")
	o.Apply(cluster + o.managedResource("KafkaUser", "admin", "{authentication: {type: scram-sha-512}}"))
	o.awaitReady()
	o.awaitReason("kafkauser/admin", "Ready", "")
	o.trust()
	login, before := o.login("admin"), o.processes()
	client := kadm.NewClient(o.client(login))
	throttle := func(operation kadm.IncrementalOp) {
		change := kadm.AlterConfig{Op: operation, Name: "follower.replication.throttled.rate", Value: new("20000")}
		responses, err := client.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{change}, 2)
		must(t, err)
		must(t, responses[0].Err)
	}
	throttled := map[string]*string{"follower.replication.throttled.replicas": new("*")}
	_, err := client.CreateTopic(t.Context(), 1, 3, throttled, "lag")
	must(t, err)
	throttle(kadm.SetConfig)
	o.awaitReady()
	o.annotate(o.object(), "pause-reconciliation", "true")
	o.awaitReason(o.object(), "Paused", "")
	Eventually(t, "the eviction from a healthy cluster", func() error { return o.evict("demo-3") })

	o.signal("demo-2", "SIGSTOP")
	o.awaitReadiness("demo-2", "false")
	must(t, o.produce(login, "lag", slices.Repeat([]string{strings.Repeat("x", 100_000)}, 300)...))
	o.signal("demo-2", "SIGCONT")
	probe := o.Get("pod/demo-2", "http://{.status.podIP}:9644{.spec.containers[0].readinessProbe.httpGet.path}")
	token := o.Secret("demo-credentials", "metrics-token")
	Eventually(t, "the lag", func() error { return o.probeReports(probe, token, "1 replicas are catching up") })
	o.Await("poddisruptionbudget/demo-nodes", "{.status.currentHealthy} {.status.disruptionsAllowed}", "2 0")
	o.expectNoEviction("demo-3")
	must(t, o.evict("demo-2"))

	o.signal("demo-1", "SIGSTOP")
	o.Await("poddisruptionbudget/demo-nodes", "{.status.currentHealthy}", "1")
	o.expectNoEviction("demo-2")
	o.signal("demo-1", "SIGCONT")

	o.annotate(o.object(), "pause-reconciliation", "false")
	o.Await(o.object(), "{.status.nodes[1].pod}", "CatchingUp")
	throttle(kadm.DeleteConfig)
	o.awaitReady()
	Eventually(t, "the eviction from a recovered cluster", func() error { return o.evict("demo-3") })
	o.expectRunning(before)
}

// probeReports returns an error unless the response of a node's probe contains a text.
func (n *Namespace) probeReports(url, token, want string) error {
	request, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, url, nil)
	must(n.t, err)
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := n.HTTP(nil).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return wait.Expect(strings.Contains(string(text), want), "got %q and %v, want %q", text, err, want)
}

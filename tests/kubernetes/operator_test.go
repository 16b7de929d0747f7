package kubernetes

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
)

// operatorUpgrade creates a cluster with the released operator and image, upgrades both, and takes the
// cluster through its life. A producer and a consumer run until the cluster is deleted.
func operatorUpgrade(t *testing.T, c *Cluster, operator string) {
	o, current := newOperated(t, c, "demo"), c.CurrentImage(t)
	load := o.install(t, o.example("cluster.yaml", c.ReleasedImage(t))+"---\n"+o.example("resources.yaml", ""))
	before, certificate := o.processes(), o.certificate(1)
	installOperator(t, c, operator)
	t.Parallel() // the other tests need the current operator
	o.stepUnder(t, load, "operator", func(t *testing.T, o operated) {
		o.Await(o.object(), "{.status.services.connect}", "https://demo-connect."+o.Name+".svc.cluster.local:8083")
		o.awaitReady()
		o.expectRunning(before)
		if !o.certificate(1).Equal(certificate) {
			t.Error("the new operator has replaced the certificate")
		}
	})
	o.stepUnder(t, load, "image", func(t *testing.T, o operated) { operatorUpgrades(t, o, current) })
	o.stepUnder(t, load, "certificates", operatorRotatesCertificates)
	o.stepUnder(t, load, "topics", operatorManagesTopics)
	o.stepUnder(t, load, "connectors", operatorManagesConnectors)
	o.stepUnder(t, load, "users", operatorManagesUsers)
	load.Check()
	o.step(t, "delete the cluster", func(t *testing.T, o operated) { operatorRetainsData(t, o, current) })
}

// operatorScaling adds, removes and replaces nodes while a producer and a consumer run.
func operatorScaling(t *testing.T, c *Cluster) {
	o := newOperated(t, c, "demo")
	cluster, _, _ := strings.Cut(o.example("cluster.yaml", c.CurrentImage(t)), "  connect:")
	load := o.install(t, cluster+o.managedResource("KafkaUser", "admin", "{authentication: {type: scram-sha-512}}"))
	o.stepUnder(t, load, "scale to five and back", operatorScales)
	o.stepUnder(t, load, "add and remove a controller", operatorChangesQuorum)
	o.stepUnder(t, load, "delete a pod and its volume", operatorReplacesVolume)
	o.stepUnder(t, load, "kill the operator in a roll", operatorSurvivesKill)
	o.stepUnder(t, load, "dynamic settings", operatorReconfigures)
	load.Check()
}

// install creates a cluster with the super user admin, and starts a load.
func (o operated) install(t *testing.T, manifests string) *Load {
	o.step(t, "install", func(_ *testing.T, o operated) {
		o.Apply(manifests)
		o.awaitReady()
		o.awaitReason("kafkauser/admin", "Ready", "")
		o.trust()
		o.Await("poddisruptionbudget/demo-nodes", "{.status.disruptionsAllowed}", "1")
	})
	return StartLoad(t, o.login("admin")...)
}

func (o operated) stepUnder(t *testing.T, load *Load, name string, run func(*testing.T, operated)) {
	o.step(t, name, run)
	load.Progress()
}

func operatorUpgrades(t *testing.T, o operated, image string) {
	o.expectMembers("1,2,3", "1,2,3")
	before := o.processes()
	o.set("image", fmt.Sprintf("%q", image))
	o.awaitRoll(before, 0)
	o.awaitReady()
	if images := slices.Compact(strings.Fields(o.Get("pods", "{.items[*].spec.containers[0].image}"))); !slices.Equal(images, []string{image}) {
		t.Errorf("the pods have the images %v", images)
	}
	const levels = "{.status.level}/{.status.pendingLevel}"
	o.Await(o.object(), levels, "4/5")
	o.set("finalizeLevel", "5")
	o.Await(o.object(), levels, "5/")
	state, err := o.admin().Levels(t.Context())
	must(t, err)
	if state.Level == nil || *state.Level != 5 {
		t.Error("the brokers do not report level 5")
	}
}

func operatorScales(t *testing.T, o operated) {
	before := o.processes()
	o.set("pools/0/replicas", "5")
	o.awaitReady()
	o.expectMembers("1,2,3,4,5", "1,2,3,4,5")
	o.set("pools/0/replicas", "3")
	o.awaitReady()
	o.expectMembers("1,2,3", "1,2,3")
	if after := o.processes(); !slices.Equal(after, before) {
		t.Errorf("the processes were %v, and are %v", before, after)
	}
	o.Kubectl("get", "persistentvolumeclaim", "demo-4-data", "demo-5-data")
	o.awaitConfig(admin.BrokerResource(1), "leader.replication.throttled.rate", "")
}

func operatorChangesQuorum(_ *testing.T, o operated) {
	before := o.processes()
	o.set("pools/1", `{"name": "extra", "firstNodeId": 10, "replicas": 1, "roles": ["controller"], "storage": {"size": "1Gi"}}`)
	o.awaitReady()
	o.expectMembers("1,2,3", "1,2,3,10")
	o.Kubectl("patch", o.object(), "--type=json", `--patch=[{"op": "remove", "path": "/spec/pools/1"}]`)
	o.awaitReady()
	o.expectMembers("1,2,3", "1,2,3")
	o.Await(o.object(), "{.status.nodes[*].id}", "1 2 3")
	o.expectRunning(before)
}

func operatorReplacesPod(_ *testing.T, o operated) {
	before, leader := o.processes(), o.expectMembers("1,2,3", "1,2,3").LeaderID
	o.Kubectl("delete", "pod", fmt.Sprint("demo-", leader))
	o.awaitRoll(before, 2)
	o.awaitReady()
	o.expectMembers("1,2,3", "1,2,3")
}

// operatorReplacesVolume empties node 1, which has bootstrapped the cluster. The next step restarts
// the other voters, which is possible only if this voter works.
func operatorReplacesVolume(_ *testing.T, o operated) { o.replaceVolume(1, "1,2,3", "1,2,3") }

// replaceVolume deletes the volume of a controller, and waits until its new directory has a vote.
// The condition Ready does not show that, because it stays true until the operator's next pass ends.
func (o operated) replaceVolume(id int32, brokers, voters string) {
	o.t.Helper()
	voter := func(q *admin.Quorum) admin.QuorumReplica {
		return q.Voters[slices.IndexFunc(q.Voters, func(v admin.QuorumReplica) bool { return v.ReplicaID == id })]
	}
	lost, pod := voter(o.expectMembers(brokers, voters)), fmt.Sprint(o.cluster, "-", id)
	o.Kubectl("delete", "persistentvolumeclaim/"+pod+"-data", "pod/"+pod)
	Eventually(o.t, "the new voter", func() error {
		if now := voter(o.expectMembers(brokers, voters)); now.DirectoryID == lost.DirectoryID || now.LastCaughtUp <= lost.LastCaughtUp {
			return fmt.Errorf("the voter was %+v, and is %+v", lost, now)
		}
		return nil
	})
	o.awaitReady()
}

func operatorSurvivesKill(t *testing.T, o operated) {
	system, before := &Namespace{Cluster: o.Cluster, Name: operatorNamespace, t: t}, o.processes()
	containers := strings.Fields(strings.ReplaceAll(system.Get("pods", "{.items[*].status.containerStatuses[0].containerID}"), "containerd://", ""))
	holder := system.Get("lease/moldau-operator", "{.spec.holderIdentity}")
	o.annotate(o.object(), "restart", "1")
	o.awaitRoll(before, 2)
	for _, id := range containers {
		_, err := o.Run("", "ctr", "--namespace", "k8s.io", "tasks", "kill", "--signal", "SIGKILL", id)
		must(t, err)
	}
	if !slices.ContainsFunc(o.processes(), func(p string) bool { return slices.Contains(before, p) }) {
		t.Fatal("the roll has completed before the operator was killed")
	}
	o.awaitRoll(before, 0)
	o.awaitReady()
	o.expectMembers("1,2,3", "1,2,3")
	if system.Get("lease/moldau-operator", "{.spec.holderIdentity}") == holder {
		t.Error("the killed operator still holds the lease")
	}
	// The metrics are from the process that holds the lease.
	pod, _, _ := strings.Cut(system.Get("lease/moldau-operator", "{.spec.holderIdentity}"), "_")
	response, err := o.HTTP(nil).Get("http://" + system.Get("pod/"+pod, "{.status.podIP}") + ":8080/metrics")
	must(t, err)
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); !strings.Contains(string(text), `moldau_operator_steps_total{action="DeletePod",cluster="demo"`) {
		t.Error("the metrics do not count the restarts")
	}
}

func operatorReconfigures(_ *testing.T, o operated) {
	before := o.processes()
	o.set("config/log.retention.ms", "864000000")
	o.awaitReady()
	o.awaitConfig(admin.BrokerResource(2), "log.retention.ms", "864000000")
	o.set("config/log.retention.ms", `"soon"`)
	o.awaitReason(o.object(), "InvalidSpec", "log.retention.ms")
	o.Kubectl("patch", o.object(), "--type=json", `--patch=[{"op": "remove", "path": "/spec/config/log.retention.ms"}]`)
	o.awaitReady()
	o.awaitConfig(admin.BrokerResource(2), "log.retention.ms", "")
	o.expectRunning(before)
}

func operatorRotatesCertificates(t *testing.T, o operated) {
	before, first := o.processes(), o.certificate(1)
	awaitAll := func(what string, changed func(*x509.Certificate) bool) {
		Eventually(t, what, func() error {
			if !changed(o.certificate(1)) || !changed(o.certificate(2)) || !changed(o.certificate(3)) {
				return errors.New("a node has an old certificate")
			}
			return nil
		})
	}
	awaitCAs := func(want int) {
		Eventually(t, "the CA certificates", func() error {
			if got := o.trust(); got != want {
				return fmt.Errorf("got %d, want %d", got, want)
			}
			return nil
		})
	}
	o.annotate(o.object(), "renew-certificate", "1")
	awaitAll("the new certificate", func(c *x509.Certificate) bool { return !c.Equal(first) })
	o.annotate(o.object(), "replace-ca", "1")
	awaitCAs(2)
	o.set("tls", `{"caOverlapHours": 0}`)
	awaitCAs(1)
	awaitAll("the new CA", func(c *x509.Certificate) bool { return c.Issuer.CommonName != first.Issuer.CommonName })
	o.awaitReady()
	o.expectRunning(before)
	// Only new connections between the nodes use the new CA.
	operatorReplacesPod(t, o)
}

// operatorRetainsData deletes the cluster and creates it again. It then asks for the deletion of the data.
func operatorRetainsData(t *testing.T, o operated, image string) {
	ends := func() (offsets []int64) {
		client := kadm.NewClient(o.client(o.login("admin")))
		Eventually(t, "the end offsets", func() error {
			listed, err := client.ListEndOffsets(t.Context(), LoadTopic)
			offsets = make([]int64, len(listed[LoadTopic]))
			if err := errors.Join(err, listed.Error()); err != nil {
				return err
			}
			listed.Each(func(l kadm.ListedOffset) { offsets[l.Partition] = l.Offset })
			return nil
		})
		return offsets
	}
	id, before := o.Get(o.object(), "{.status.clusterId}"), ends()
	o.Kubectl("delete", o.object(), "--cascade=foreground")
	o.Apply(o.example("cluster.yaml", image))
	o.awaitReady()
	if after, newID := ends(), o.Get(o.object(), "{.status.clusterId}"); !slices.Equal(after, before) || newID != id {
		t.Errorf("cluster %s had the end offsets %v, and cluster %s has %v", id, before, newID, after)
	}
	o.set("deletionPolicy", `"Delete"`)
	o.awaitReady()
	o.Kubectl("delete", o.object())
	o.Kubectl("delete", "kafkausers", "--all")
	o.Await("persistentvolumeclaims,secrets,pods", "{.items[*].metadata.name}", "")
}

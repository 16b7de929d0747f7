package render

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/decide"
)

const base = `
image: moldau:1
pools:
  - {name: main, replicas: 3, roles: [broker, controller], storage: {size: 1Gi}}
`

func parse(t *testing.T, spec string) (*Cluster, error) {
	t.Helper()
	text, err := yaml.YAMLToJSON([]byte(spec))
	if err != nil {
		t.Fatal(err)
	}
	return New(&api.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "demo", Namespace: "ns"}}, text, "cluster.local")
}

func valid(t *testing.T, spec string) *Cluster {
	t.Helper()
	c, err := parse(t, spec)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestInvalidSpecs(t *testing.T) {
	for spec, want := range map[string]string{
		base + "  - {name: more, replicas: 1, roles: [broker]}":                                                           "both contain node 1",
		base + "  - {name: main, firstNodeId: 9, replicas: 1, roles: [broker]}":                                           "two pools have the name main",
		strings.Replace(base, "replicas: 3", "replicas: 0", 1):                                                            "at least one broker and one controller",
		strings.Replace(base, ", controller", "", 1):                                                                      "at least one broker and one controller",
		strings.Replace(base, "storage:", "pod: {resources: {limit: {}}}, storage:", 1):                                   `unknown field "limit"`,
		base + "config: {log.retention.msx: 1}":                                                                           "log.retention.ms",
		base + "config: {log.retention.ms: soon}":                                                                         "soon",
		base + "config: {num.partitions: 0}":                                                                              "num.partitions",
		base + "config: {log.dir: /tmp}":                                                                                  "the operator manages",
		base + "config: {authorizer.class.name: ''}":                                                                      "the operator manages",
		base + "config: {num.partitions: {valueFrom: {env: X}}}":                                                          "valueFrom",
		base + "connect: {replicas: 1, config: {authentication.method: NONE}}":                                            "the operator manages",
		base + "superUsers: ['User:ann']":                                                                                 "superUsers",
		strings.Replace(base, "storage:", "config: {log.retention.ms: 1}, storage:", 1) + "config: {log.retention.ms: 2}": "no effect",
	} {
		if _, err := parse(t, spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want an error with %q", spec, err, want)
		}
	}
}

// TestRestarts checks which changes of the spec make a pod outdated.
func TestRestarts(t *testing.T) {
	founding := Discovery{Controllers: []int32{1, 2, 3}}
	c := valid(t, base)
	pod := c.Pod(c.Wanted[1], founding, "a")
	for spec, want := range map[string]bool{
		base: false,
		base + "config: {log.retention.ms: 1000}":                            false,
		base + "tls: {secretName: other}":                                    false,
		base + "connect: {replicas: 2}":                                      false,
		strings.Replace(base, "replicas: 3", "replicas: 5", 1):               false,
		strings.Replace(base, "1Gi", "2Gi", 1):                               false,
		strings.Replace(base, "moldau:1", "moldau:2", 1):                     true,
		strings.Replace(base, "broker, controller", "controller, broker", 1): false,
		base + "config: {auto.create.topics.enable: false}":                  true,
		base + "superUsers: [ann]":                                           true,
		base + "rackLabel: rack":                                             true,
	} {
		c := valid(t, spec)
		if got := c.Outdated(pod, true, c.Wanted[1], Discovery{[]int32{1, 2, 3, 4, 5}, true}); got != want {
			t.Errorf("%s\noutdated is %v, want %v", spec, got, want)
		}
	}
	if c.Outdated(pod, false, c.Wanted[1], founding) || !c.Outdated(pod, false, c.Wanted[1], Discovery{Controllers: []int32{1, 2}}) {
		t.Error("a pod that waits for the bootstrap must restart exactly if the controllers have changed")
	}
}

func TestDefaultReplicationPath(t *testing.T) {
	dynamic := valid(t, base+"config: {moldau.replication.path: store}").Dynamic()
	if len(dynamic) != 1 || dynamic["moldau.replication.path"] != "store" {
		t.Errorf("the dynamic properties are %v", dynamic)
	}
	_, err := parse(t, base+"config: {moldau.replication.path: s3}")
	if err == nil || !strings.Contains(err.Error(), "moldau.replication.path") {
		t.Errorf("an invalid path has the error %v", err)
	}
}

func TestFormedClusterIsOnlyJoined(t *testing.T) {
	c := valid(t, base)
	args := strings.Join(c.Pod(c.Wanted[1], Discovery{[]int32{1, 2}, true}, "a").Spec.Containers[0].Args, " ")
	if strings.Contains(args, "quorum.voters") || !strings.Contains(args, "bootstrap.servers=demo-2.demo-nodes.ns.svc.cluster.local:9093 ") {
		t.Errorf("arguments: %s", args)
	}
}

func TestValuesAreNotExpanded(t *testing.T) {
	c := valid(t, base+"config: {moldau.audit.file: '/tmp/$(RACK)'}")
	if args := c.Pod(c.Wanted[1], Discovery{}, "a").Spec.Containers[0].Args; !slices.Contains(args, "--set=moldau.audit.file=/tmp/$$(RACK)") {
		t.Errorf("arguments: %q", args)
	}
}

func TestVolumeOutlivesCluster(t *testing.T) {
	c, record := valid(t, base+"deletionPolicy: Delete"), decide.Record{Held: decide.Broker, Settled: true}
	if claim := c.Volume(c.Wanted[1], record); len(claim.OwnerReferences) > 0 || RecordOf(claim) != record {
		t.Errorf("claim: %+v", claim.ObjectMeta)
	}
}

package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// useFakeHosts lets the scheduler place the release on five nodes that have no kubelet. zones are
// their zones. The scheduler prefers the large nodes, which come first.
func (r *chartRelease) useFakeHosts(large int, zones ...string) {
	var objects []string
	for i := range 5 {
		cpus, zone := 1, ""
		if i < large {
			cpus = 1000
		}
		if zones != nil {
			zone = fmt.Sprintf(", topology.kubernetes.io/zone: %q", zones[i])
		}
		objects = append(objects, fmt.Sprintf(`
apiVersion: v1
kind: Node
metadata: {name: %[1]s-%[2]d, labels: {test: %[1]s, kubernetes.io/hostname: %[1]s-%[2]d%[3]s}}
spec: {taints: [{key: test, effect: NoSchedule}]}
status: {allocatable: {cpu: %[4]d, memory: %[4]dGi, pods: 10}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s-%[2]d, labels: {test: %[1]s}}
spec: {storageClassName: %[1]s, capacity: {storage: 1Ti}, accessModes: [ReadWriteOnce], hostPath: {path: /unused}}
`, r.Name, i, zone, cpus))
	}
	r.t.Cleanup(func() { r.Kubectl("delete", "nodes,persistentvolumes", "--selector=test="+r.Name, "--wait=false") })
	_, err := r.Run(strings.Join(objects, "---"), "kubectl", "create", "--filename=-")
	must(r.t, err)
	r.image = "localhost/unused:1"
	r.values = fmt.Sprintf("nodeSelector: &hosts {test: %s}\ntolerations: &all [{operator: Exists}]\npersistence: {storageClass: %[1]s}\n", r.Name)
}

// checkSpread checks that the three pods of a component differ in a field that the scheduler sets.
func (r *chartRelease) checkSpread(component, field string) {
	r.t.Helper()
	var places []string
	Eventually(r.t, "three scheduled pods", func() error {
		places = strings.Fields(r.Kubectl("get", "pods", "--selector=app.kubernetes.io/component="+component, "--output=jsonpath={.items[*]"+field+"}"))
		if len(places) != 3 {
			return fmt.Errorf("got %v", places)
		}
		return nil
	})
	if len(slices.Compact(slices.Sorted(slices.Values(places)))) != 3 {
		r.t.Errorf("the pods of %s are in %v", component, places)
	}
}

func TestChartSpreadsOverZones(t *testing.T) {
	r := newChartRelease(t)
	r.useFakeHosts(3, "x", "x", "x", "y", "z")
	must(t, r.apply("spread.zones=DoNotSchedule"))
	r.checkSpread("node", `.metadata.labels.topology\.kubernetes\.io/zone`)
}

func TestChartSpreadsOverHostsWithoutZones(t *testing.T) {
	r := newChartRelease(t)
	r.useFakeHosts(1)
	r.values += "services: {connect: {enabled: true, replicas: 3, nodeSelector: *hosts, tolerations: *all}}"
	must(t, r.apply())
	r.checkSpread("node", ".spec.nodeName")
	r.checkSpread("connect", ".spec.nodeName")
}

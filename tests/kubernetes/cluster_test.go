package kubernetes

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestMain(m *testing.M) { os.Exit(Main(m)) }

// TestCluster checks what the other tests rely on: volumes, DNS, services and the protection of the host.
func TestCluster(t *testing.T) {
	t.Parallel()
	n := Start(t).Namespace(t)
	n.Apply(fmt.Sprintf(`
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: web}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      securityContext: {runAsNonRoot: true, fsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
      volumes: [{name: data, persistentVolumeClaim: {claimName: web}}]
      containers:
        - name: web
          image: %s
          command: [busybox, sh, -c, "echo hello >/data/index.html && exec busybox httpd -f -p 8080 -h /data"]
          volumeMounts: [{name: data, mountPath: /data}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
`, n.Image(t, "busybox", Program(t, "busybox"))))
	Eventually(t, "a response to the node", func() error {
		resp, err := n.HTTP(nil).Get("http://web." + n.Name + ".svc")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, err := io.ReadAll(resp.Body); string(body) != "hello\n" {
			return fmt.Errorf("got %q, %v", body, err)
		}
		return nil
	})
	if got := n.Kubectl("exec", "deployment/web", "--", "busybox", "wget", "-qO-", "http://web"); got != "hello" {
		t.Errorf("the pod got %q from its service", got)
	}
	for _, address := range []string{n.Get("pods", "{.items[0].status.podIP}:8080"), n.Get("service/web", "{.spec.clusterIP}:80")} {
		if _, err := n.Outside().Dial(t.Context(), "tcp", address); !errors.Is(err, syscall.ENETUNREACH) {
			t.Errorf("connecting to %s from outside: got %v, want no route", address, err)
		}
	}
	writable, err := n.Run("", "find", "/proc/sys/vm/swappiness", "/proc/sys/kernel/pid_max", "/sys/fs/cgroup", "/sys/module", "-maxdepth", "1", "-writable")
	if err != nil || strings.TrimSpace(writable) != "" {
		t.Errorf("the cluster can change the host's settings: %s, %v", writable, err)
	}
}

func TestCompareFindsLostAndDuplicateRecords(t *testing.T) {
	acked := map[position]string{{0, 0}: "1", {0, 1}: "2"}
	for name, read := range map[string]map[position]string{
		"lost":      {{0, 0}: "1"},
		"replaced":  {{0, 0}: "1", {0, 1}: "3"},
		"duplicate": {{0, 0}: "1", {0, 1}: "2", {0, 2}: "2"},
	} {
		if compare(acked, read) == nil {
			t.Errorf("a %s record was not found", name)
		}
	}
	must(t, compare(acked, acked))
}

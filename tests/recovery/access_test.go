package recovery

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func TestDeniedRestoreIsAuditedAsARestore(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit.jsonl")
	n := node.Start(t, node.Options{Flags: node.SetFlags("moldau.audit.file="+file, "moldau.store.url=file://"+t.TempDir(), "moldau.backup.enable=true",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true")})
	run := func(line string) error {
		return exec.CommandContext(t.Context(), node.Binary(t), append(strings.Fields(line), "-b", n.Kafka)...).Run()
	}
	must(t, run("acl add --allow ANONYMOUS --operation describe --topic secret"))
	if run("backup restore --topic secret --as copy") == nil {
		t.Fatal("the restore was allowed")
	}
	wait.For(t, waitTimeout, func() error {
		text, _ := os.ReadFile(file) // a failure gives no entry
		return wait.Expect(strings.Contains(string(text), `"request":"RestoreTopic","resource":"TOPIC","name":"secret","allowed":false`), "the audit log has %s", text)
	})
}

// requireDenied runs a command as a user who has every permission that it needs except Alter on the
// cluster. The command must fail, and the audit log must have the denial of a request.
func (c *site) requireDenied(line, request string) {
	c.Helper()
	password := filepath.Join(c.dir, "password")
	c.run("moldau user set guest --new-password-file " + password)
	c.run("moldau acl add --allow guest --operation all --topic '*' --group '*' --expose-service-state")
	c.run("moldau acl add --allow guest --operation describe,describe-configs --cluster")
	c.contains(c.fail(fmt.Sprintf("%s -b %s --user guest --password-file %s", line, c.hosts[0].guest, password)), "CLUSTER_AUTHORIZATION_FAILED")
	c.requireAudited("User:guest", request, false)
}

// requireAudited waits until a node's audit log has a request of a principal, which is given by a prefix.
func (c *site) requireAudited(principal, request string, allowed bool) {
	c.Helper()
	c.await(func() error {
		var others []string
		for _, h := range c.hosts {
			text, _ := os.ReadFile(filepath.Join(h.dir, "audit.jsonl")) // a failure gives no entry
			for line := range strings.Lines(string(text)) {
				var e audit.Entry
				if json.Unmarshal([]byte(line), &e) != nil || !strings.HasPrefix(e.Principal, principal) || e.Allowed != allowed {
					continue
				}
				if e.Request == request && (!allowed || e.Error == "") {
					return nil
				}
				others = append(others, e.Request)
			}
		}
		return fmt.Errorf("the audit logs have no %s of %s with allowed=%t, only %v", request, principal, allowed, others)
	})
}

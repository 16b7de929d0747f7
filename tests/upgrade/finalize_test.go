package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// allowsNewFormats reads the level as a service does.
func (s *system) allowsNewFormats() bool {
	state, err := clusterlevel.Read(s.ctx, s.client())
	must(s.t, err)
	return state.Allows(nextLevel)
}

// TestManualFinalizes runs the commands of docs/upgrading.md on a node of the latest release.
func TestManualFinalizes(t *testing.T) {
	page, err := os.ReadFile("../../docs/upgrading.md")
	must(t, err)
	binary, dir := currentBinary(t), unpack(t, latest)
	s := startNode(t, binary, dir, nil, storage(dir)...)
	s.expect("cluster status --format json", fmt.Sprint(`"pendingLevel": `, nextLevel))
	s.expect(fmt.Sprint("cluster finalize --level ", latest.level), fmt.Sprint("already at level ", latest.level))
	s.expectFailure("cluster finalize --level 0", "must be positive")
	s.expectFailure("cluster finalize --level 99", fmt.Sprint("only supports versions 0-", nextLevel))
	if s.allowsNewFormats() {
		t.Error("new formats are allowed before the finalization")
	}
	for _, command := range regexp.MustCompile(`(?m)^moldau (.*?) +# prints: (.*)$`).FindAllStringSubmatch(string(page), -1) {
		s.expect(command[1], strings.Trim(command[2], "… "))
	}
	s.node.Kill()

	s = startNode(t, binary, dir, nil, storage(dir)...)
	if status := s.run("", "cluster status"); !s.allowsNewFormats() || strings.Contains(status, "pending") {
		t.Errorf("the upgrade is not finalized: %s", status)
	}
}

func TestFinalizeIsAuthorizedAndAudited(t *testing.T) {
	binary, dir := currentBinary(t), unpack(t, latest)
	log := filepath.Join(dir, "audit.log")
	properties := append(storage(dir), "moldau.audit.file="+log)
	s := startNode(t, binary, dir, nil, append(properties, "super.users=User:admin")...)
	s.expectFailure("cluster finalize", "CLUSTER_AUTHORIZATION_FAILED")
	s.stop()

	s = startNode(t, binary, dir, nil, properties...)
	s.expect("cluster finalize --dry-run", finalizable)
	s.run("", "tools install bin")
	s.binary = filepath.Join(dir, "bin", "kafka-features.sh")
	server := "--bootstrap-server " + s.node.Kafka
	feature := fmt.Sprint("moldau.level=", nextLevel)
	s.expect(server+" upgrade --feature "+feature, fmt.Sprint("moldau.level was upgraded to ", nextLevel))
	downgrade := fmt.Sprint(" downgrade --unsafe --feature moldau.level=", latest.level)
	s.expectFailure(server+downgrade, "cannot be downgraded")
	s.stop()

	text, err := os.ReadFile(log)
	must(t, err)
	entries := regexp.MustCompile(`.*UpdateFeatures.*`).FindAllString(string(text), -1)
	want := []string{`"allowed":false`, feature, "INVALID_UPDATE_VERSION"}
	for i := range want {
		if len(entries) != len(want) || !strings.Contains(entries[i], want[i]) {
			t.Fatalf("want entries with %q in the audit log:\n%s", want, text)
		}
	}
}

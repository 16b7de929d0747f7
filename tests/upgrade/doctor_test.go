package upgrade

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestDoctorListsWhatStops runs this version's doctor against a cluster of the latest release. It then
// checks that the listed parts do stop, and that the advised settings keep them running.
func TestDoctorListsWhatStops(t *testing.T) {
	peer.Heavy(t)
	hosts.RunPrepared(t, func() string { return latest.binary(t) }, func(_ *hosts.Network, released string) {
		const network, nodeFiles = "192.0.2.1", "cluster/hosts/127.0.0.1/"
		must(t, exec.Command("ip", "address", "add", network+"/32", "dev", "lo").Run()) // in the test's namespace
		current := currentBinary(t)
		s := newTrial(t, released)
		s.run("", "cluster init --hosts 127.0.0.1 --with connect")
		startNode := func(binary string) *shell.Process {
			return s.background(binary, "start --config "+nodeFiles+"server.properties")
		}
		startService := func(binary, command string) *shell.Process {
			return s.background(binary, command+" -b 127.0.0.1:9092 --config cluster/admin/client.properties")
		}
		const proxy = "rest --listen " + network + ":8082"

		node := startNode(released)
		s.await("topic create lines --if-not-exists", "")
		s.run("", "acl add --allow moldau-connect --producer --topic lines")
		must(t, os.Mkdir("input", 0o700))
		must(t, os.WriteFile("input/a.txt", []byte("tea\n"), 0o600))
		s.await("connector list", "")
		s.createConnector("lines", `"connector.class":"file-source","topic":"${env:TOPIC}",
			"file":"`+s.dir+`/input/*.txt",`+asString)
		old := []*shell.Process{
			startService(released, proxy),
			startService(released, "console --listen "+network+":8080 --set authentication.method=BASIC"),
			startService(released, "registry"),
		}
		s.await("consume lines -e", "tea")
		for _, url := range []string{network + ":8080", network + ":8082", "127.0.0.1:8081"} {
			s.await("cluster status", url)
		}

		s.binary = current
		var report string
		must(t, wait.Until(s.ctx, func() error {
			report, _ = s.try("", "doctor")
			listed := regexp.MustCompile(`upgrade-stops-\w+: [^,]*`).FindAllString(report, -1)
			got := strings.Join(listed, "\n")
			complete := strings.Contains(got, network+":8082") && strings.Contains(got, "Connector lines")
			return wait.Expect(len(listed) == 2 && complete && !strings.Contains(report, "upgrade stops"), "%s", report)
		}))
		t.Log(report)
		settings := regexp.MustCompile(`moldau\.connector\.\w+=\S+`).FindAllString(report, -1)
		want := fmt.Sprintf("[moldau.connector.paths=%s/input moldau.connector.variables=TOPIC]", s.dir)
		if fmt.Sprint(settings) != want {
			t.Fatalf("the doctor advises %s, want %s", settings, want)
		}

		for _, process := range append(old, node) {
			must(t, process.Stop())
		}
		node = startNode(current)
		s.await("connector status lines", "moldau.connector.variables")
		_, err := startService(current, proxy).Wait()
		if err == nil || !strings.Contains(err.Error(), "authentication.method=NONE") {
			t.Errorf("the proxy lends its credentials: %v", err)
		}

		properties, err := os.ReadFile(nodeFiles + "connect.properties")
		must(t, err)
		properties = fmt.Appendln(properties, strings.Join(settings, "\n"))
		must(t, os.WriteFile(nodeFiles+"connect.properties", properties, 0o600))
		for i, binary := range []string{released, current} { // the release must accept the settings too
			must(t, node.Stop())
			node = startNode(binary)
			line := fmt.Sprint("rice-", i)
			must(t, os.WriteFile("input/"+line+".txt", []byte(line+"\n"), 0o600))
			s.await("consume lines -e", line)
		}
		startService(current, proxy+" --set authentication.method=NONE")
		s.await("cluster status", network+":8082")
		must(t, wait.Until(s.ctx, func() error {
			report, _ = s.try("", "doctor")
			return wait.Expect(!strings.Contains(report, "upgrade-stops"), "%s", report)
		}))
	})
}

// newTrial returns a system without a node, whose commands use the context that cluster init saves.
func newTrial(t *testing.T, binary string) *system {
	ctx, cancel := context.WithTimeout(t.Context(), rollingTimeout)
	t.Cleanup(cancel)
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("HOME", dir)
	t.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config"))
	return &system{t: t, ctx: ctx, dir: dir, binary: binary}
}

// background starts a command of a binary.
func (s *system) background(binary, command string) *shell.Process {
	out, err := os.CreateTemp(s.dir, "log")
	must(s.t, err)
	return shell.Start(s.t, s.dir, []string{"PATH=" + os.Getenv("PATH"), "TOPIC=lines"}, out, binary+" "+command)
}

package clusterinit

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestRestartChecksAgainAfterUpgrade lets another node fail while the upgrade command runs.
func TestRestartChecksAgainAfterUpgrade(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c")
	bin := t.TempDir()
	for name, script := range map[string]string{
		"scp":    "",
		"ssh":    `echo "$*" >>log; case "$*" in *upgrade-it*) touch failed; esac`,
		"moldau": "! test -e failed",
	} {
		w.must(os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	err := exec.Command("sh", "cluster/restart.sh", "upgrade-it").Run()
	log := w.files()["cluster/log"].text
	if err == nil || !strings.Contains(log, "upgrade-it") || strings.Contains(log, "systemctl restart") {
		t.Errorf("got %v after:\n%s", err, log)
	}
}

func TestGitIgnoresSecretsAndAddedFiles(t *testing.T) {
	git := peer.Program(t, "git")
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--with=registry,sql,rest")
	w.write("cluster/.gitignore", releasedGitIgnore)
	w.run("")
	w.write("cluster/hosts/a/database.properties", "password=a")
	w.write("cluster/hosts/a/master.key", "a")
	files := w.files()
	w.must(exec.Command(git, "init", "--quiet").Run())
	out, err := exec.Command(git, "ls-files", "--others", "--exclude-per-directory=.gitignore").Output()
	w.must(err)
	for name, f := range files {
		isListed := strings.Contains("\n"+string(out), "\n"+name+"\n")
		if strings.HasPrefix(name, "cluster/") && isListed == (f.mode == secret) {
			t.Errorf(".gitignore does not agree with the mode %v of %s", f.mode, name)
		}
	}
}

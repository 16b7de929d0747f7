package main

import (
	"fmt"
	"os"
	"os/exec"
)

// toolNames returns the names of the links to Kafka's tools, as `moldau tools install` creates them.
func toolNames() (names []string, err error) {
	dir, err := os.MkdirTemp("", "moldau-tools")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	install := exec.Command("go", "run", "-trimpath", "./cmd/moldau", "tools", "install", dir)
	install.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	if out, err := install.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("list the tools: %w: %s", err, out)
	}
	list, err := os.ReadDir(dir)
	for _, link := range list {
		names = append(names, link.Name())
	}
	return names, err
}

package framework

import (
	"testing"

	"github.com/moldau/moldau/internal/testkit/install"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// Python returns an interpreter that has the packages, or skips the test. name identifies the installation.
func Python(t testing.TB, name string, packages ...string) string {
	t.Helper()
	peer.Program(t, "python3")
	return installed(t, name, func(root string) (string, error) { return install.Python(root, name, packages...) })
}

// NPM returns a directory whose node_modules has the packages, or skips the test.
func NPM(t testing.TB, name string, packages ...string) string {
	t.Helper()
	peer.Program(t, "npm")
	return installed(t, name, func(root string) (string, error) { return install.NPM(root, name, packages...) })
}

func installed(t testing.TB, name string, get func(root string) (string, error)) string {
	t.Helper()
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	path, err := get(root)
	if err != nil {
		peer.Skip(t, name, err.Error())
	}
	return path
}

package main

import (
	"slices"
	"testing"
)

// The tests that must be found have "Heavy" in their names.
func TestFindsTestsThatDependOnHeavyVariables(t *testing.T) {
	enterRepository(t)
	write(t, "go.mod", "module github.com/moldau/moldau\ngo 1.26\n")
	write(t, "internal/testkit/peer/peer.go", `package peer
		const variable = "HEAVY_TESTS"
		func Enabled() bool { return getenv(variable) }
		func LeaveOut() {}
		func Program() {}`)
	write(t, "kit/kit.go", `package kit
		import "github.com/moldau/moldau/internal/testkit/peer"
		type Server struct{}
		func (s *Server) Start() { peer.Enabled() }
		func New() *Server { return nil }
		func LeaveOut() {}`)
	write(t, "a/a_test.go", `package a_test
		import (
			other "github.com/moldau/moldau/internal/testkit/peer"
			"github.com/moldau/moldau/kit"
		)
		func TestHeavyHelper() { first() }
		func first() { run(second) }
		func second() { other.Enabled() }
		var table = []func(){second}
		func TestHeavyTable() { run(table) }
		func (s site) prepare() { second() }
		func TestHeavyMethod() { s.prepare() }
		func TestHeavyInterface() { run(kit.New()) }
		func TestHeavyVariable() { getenv("MOLDAU_INSTALL") }
		func TestHeavyLeftOut() { other.LeaveOut() }
		func TestPeer() { other.Program(); kit.LeaveOut() }
		func TestField() { run(site{}.second) }`)
	write(t, "b/b_test.go", `package b
		func TestMain() { getenv("HEAVY_TESTS") }
		func TestHeavyMain() {}`)
	var got []string
	for _, p := range must(listPackages(t.Context())) {
		got = append(got, p.heavyTests...)
	}
	want := []string{
		"TestHeavyHelper", "TestHeavyTable", "TestHeavyMethod", "TestHeavyInterface", "TestHeavyVariable", "TestHeavyLeftOut", "TestHeavyMain",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
